#include "rpc/channel/members.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/format.h"
#include "rpc/channel/refusals.h"

namespace strata::client {
namespace {

constexpr Duration kBackoffMin = std::chrono::milliseconds(50);
constexpr Duration kBackoffMax = std::chrono::seconds(5);
// The backoff while a call is waiting for a connection.
constexpr Duration kBackoffWanted = std::chrono::milliseconds(250);
constexpr Duration kAvoided = std::chrono::seconds(1);
// Connections to endpoints that only calls have named.
constexpr size_t kNamedMax = 64;
// The maximum number of calls per loop iteration on one connection.
constexpr size_t kTogetherMax = 32;

std::shared_ptr<Member> FindIn(
    const std::vector<std::shared_ptr<Member>>& members,
    const std::string& endpoint) {
  for (const auto& member : members) {
    if (member->endpoint.name == endpoint) return member;
  }
  return nullptr;
}

}  // namespace

Members::Members(Loop* loop, Connector* connector, const ClientOptions& options,
                 uint64_t random_seed, std::function<void()> up)
    : loop_(loop),
      connector_(connector),
      logger_(options.logger),
      tls_(!options.tls.empty()),
      has_tls_files_(!options.tls.ca_file.empty() ||
                     !options.tls.cert_file.empty()),
      connections_(static_cast<size_t>(std::max(options.connections, 1))),
      up_(std::move(up)),
      random_(random_seed) {}

Members::~Members() = default;

Status Members::Set(const std::vector<std::string>& endpoints) {
  if (endpoints.empty()) return InvalidArgumentError("no endpoint was given");
  std::vector<rpc::Endpoint> parsed;
  for (const std::string& each : endpoints) {
    ASSIGN_OR_RETURN(rpc::Endpoint endpoint, rpc::ParseEndpoint(each, tls_));
    const auto same = [&](const auto& e) { return e.name == endpoint.name; };
    if (std::ranges::any_of(parsed, same)) continue;
    parsed.push_back(std::move(endpoint));
  }
  if (has_tls_files_ && std::ranges::none_of(parsed, &rpc::Endpoint::tls)) {
    return InvalidArgumentError(
        Format("a CA or a certificate is given, but {} would be used without "
               "TLS; write https://, or remove the TLS options",
               parsed.front().Url()));
  }
  std::vector<std::shared_ptr<Member>> before = std::move(members_);
  members_.clear();
  for (size_t i = 0; i < connections_ * parsed.size(); ++i) {
    const rpc::Endpoint& endpoint = parsed[i % parsed.size()];
    auto member = FindIn(before, endpoint.name);
    std::erase(before, member);
    if (member == nullptr) member = std::make_shared<Member>(endpoint);
    members_.push_back(std::move(member));
  }
  // Clients that start together do not all begin with the same member.
  column_ = random_.Below(parsed.size());
  return Status::Ok();
}

std::vector<std::string> Members::names() const {
  std::vector<std::string> names;
  names.reserve(members_.size() / connections_);
  for (size_t i = 0; i < members_.size() / connections_; ++i) {
    names.push_back(members_[i]->endpoint.name);
  }
  return names;
}

StatusOr<std::shared_ptr<Member>> Members::Named(const std::string& endpoint) {
  ASSIGN_OR_RETURN(rpc::Endpoint parsed, rpc::ParseEndpoint(endpoint, tls_));
  for (const auto* members : {&members_, &named_}) {
    if (auto member = FindIn(*members, parsed.name)) return member;
  }
  if (named_.size() == kNamedMax) named_.erase(named_.begin());
  named_.push_back(std::make_shared<Member>(std::move(parsed)));
  return named_.back();
}

size_t Members::NextRow() {
  if (connections_ == 1) return 0;
  const size_t endpoints = members_.size() / connections_;
  if (together_ % (kTogetherMax * endpoints) == 0) {
    row_ = (row_ + 1) % connections_;
  }
  if (together_++ == 0) {
    loop_->Post(lifetime_.Guard([this] { together_ = 0; }));
  }
  return row_;
}

std::shared_ptr<Member> Members::Pick(const std::shared_ptr<Member>& only,
                                      const std::shared_ptr<Member>& last) {
  if (only != nullptr) {
    if (only->up) return only;
    Want(only);
    return nullptr;
  }
  const Time now = loop_->Now();
  const size_t row = NextRow();
  const size_t endpoints = members_.size() / connections_;
  std::shared_ptr<Member> second_best;
  for (size_t i = 0; i < members_.size(); ++i) {
    const size_t column = (column_ + i) % endpoints;
    const auto& member =
        members_[(row + i / endpoints) % connections_ * endpoints + column];
    if (!member->up) {
      Want(member);
    } else if (member == last || now < member->avoided_until) {
      if (second_best == nullptr) second_best = member;
    } else {
      column_ = (column + 1) % endpoints;
      return member;
    }
  }
  return second_best;
}

void Members::Avoid(Member* member) {
  member->avoided_until = loop_->Now() + kAvoided;
}

std::string Members::WhyNone(const std::shared_ptr<Member>& only) const {
  std::string why;
  for (const auto& member : only == nullptr ? members_ : std::vector{only}) {
    why += Format(
        "{}{}: {}", why.empty() ? "" : "; ", member->endpoint.name,
        member->failure.ok() ? "no response" : member->failure.message());
  }
  return why;
}

void Members::Want(const std::shared_ptr<Member>& member) {
  if (member->connection != nullptr) return;
  if (member->redial_timer == 0) return Dial(member);
  if (member->redial_at <= loop_->Now() + kBackoffWanted) return;
  loop_->Cancel(member->redial_timer);
  DialAfter(kBackoffWanted, member);
}

void Members::DialAfter(Duration backoff,
                        const std::shared_ptr<Member>& member) {
  member->redial_at = loop_->Now() + backoff;
  member->redial_timer =
      loop_->After(backoff, lifetime_.Guard([this, member] { Dial(member); }));
}

void Members::Dial(const std::shared_ptr<Member>& member) {
  member->redial_timer = 0;
  if (!IsWanted(member.get())) return;
  const std::weak_ptr<Member> weak = member;
  const auto up = [this, weak] {
    const auto one = weak.lock();
    if (one == nullptr) return;
    one->up = true;
    one->backoff = Duration::zero();
    one->failure = Status::Ok();
    up_();
  };
  const auto down = [this, weak](const Status& why) {
    if (const auto one = weak.lock()) WentDown(one, why);
  };
  // The connection may outlive this object, to finish its calls.
  member->connection = connector_->Connect(
      member->endpoint,
      {.up = lifetime_.Guard(up), .down = lifetime_.Guard(down)});
}

void Members::WentDown(const std::shared_ptr<Member>& member,
                       const Status& why) {
  const bool was_up = std::exchange(member->up, false);
  member->connection = nullptr;
  if (std::exchange(member->failure, why) != why && !was_up) {
    // Unlike an outage, a TLS misconfiguration is permanent.
    const LogLevel level = why.reason() == Reason::kTlsMismatch
                               ? LogLevel::kWarn
                               : LogLevel::kInfo;
    if (logger_->Enabled(level)) {
      logger_->Log(level, "cannot connect to an endpoint",
                   {{"endpoint", member->endpoint.name}, {"error", why}});
    }
  }
  // Redial promptly if the member was up until now: it may only have restarted.
  member->backoff = std::clamp(member->backoff * 2, kBackoffMin, kBackoffMax);
  const Duration backoff =
      was_up
          ? kBackoffMin
          : member->backoff / 2 +
                Duration(static_cast<int64_t>(random_.Below(
                    static_cast<uint64_t>(member->backoff.count() / 2 + 1))));
  DialAfter(backoff, member);
}

bool Members::IsWanted(const Member* member) const {
  return std::ranges::any_of(
             members_,
             [&](const auto& each) { return each.get() == member; }) ||
         std::ranges::any_of(
             named_, [&](const auto& each) { return each.get() == member; });
}

}  // namespace strata::client
