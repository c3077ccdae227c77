#include "plugins/postgres/dial.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string_view>

#include "plugins/postgres/errors.h"

namespace strata::postgres {
namespace {

using Keywords = std::map<std::string, std::string>;

// How long a host is tried alone.
constexpr Duration kHeadStart = std::chrono::milliseconds(250);
constexpr Duration kHeadStartOfKnown = std::chrono::seconds(1);

// Takes ownership of `options`.
Keywords ToKeywords(PQconninfoOption* options) {
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> owned(
      options, PQconninfoFree);
  Keywords keywords;
  for (; options != nullptr && options->keyword != nullptr; ++options) {
    if (options->val != nullptr) keywords[options->keyword] = options->val;
  }
  return keywords;
}

std::vector<std::string> SplitAtCommas(std::string_view list) {
  std::vector<std::string> items(1);
  for (const char c : list) {
    if (c == ',') {
      items.emplace_back();
    } else {
      items.back() += c;
    }
  }
  return items;
}

// Removes the hosts from `given`. A list that libpq would refuse, that relies
// on defaults, or that may be in a service file, is left to libpq as one item.
std::vector<Address> TakeHosts(Keywords* given) {
  const bool has_service = given->contains("service");
  Keywords defaults = has_service ? Keywords() : ToKeywords(PQconndefaults());
  const auto take = [&](const std::string& keyword) {
    const auto node = given->extract(keyword);
    return node.empty() ? defaults[keyword] : node.mapped();
  };
  const Address whole = {
      .host = take("host"), .hostaddr = take("hostaddr"), .port = take("port")};
  const auto names = SplitAtCommas(whole.host);
  const auto numbers = SplitAtCommas(whole.hostaddr);
  const auto ports = SplitAtCommas(whole.port);
  const size_t count = std::max(names.size(), numbers.size());
  const auto fits = [count](const std::vector<std::string>& items) {
    return items == std::vector<std::string>{""} ||
           (items.size() == count && std::ranges::count(items, "") == 0);
  };
  if (has_service || !fits(names) || !fits(numbers) ||
      (ports.size() != 1 && ports.size() != count)) {
    return {whole};
  }
  std::vector<Address> hosts;
  hosts.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    const std::string& port = ports[i % ports.size()];
    hosts.push_back({.host = names[i % names.size()],
                     .hostaddr = numbers[i % numbers.size()],
                     .port = port.empty() && count > 1 ? "5432" : port,
                     .position = i});
  }
  return hosts;
}

std::string TextOrEmpty(const char* text) {
  return text == nullptr ? "" : text;
}

}  // namespace

std::string Address::ToString() const {
  const std::string& name = host.empty() ? hostaddr : host;
  return (name.empty() ? "the default host" : name) +
         (port.empty() ? "" : " port " + port);
}

StatusOr<std::shared_ptr<Dial>> Dial::Start(const std::string& conninfo,
                                            const DialOrder& order,
                                            Duration timeout) {
  auto dial = std::make_shared<Dial>();
  STRATA_RETURN_IF_ERROR(dial->done_.status());
  Keywords given = ToKeywords(PQconninfoParse(conninfo.c_str(), nullptr));
  const std::vector<Address> hosts = TakeHosts(&given);
  const int64_t seconds =
      std::chrono::ceil<std::chrono::seconds>(timeout).count();
  given.insert({{"fallback_application_name", "strata"},
                {"connect_timeout",
                 std::to_string(std::max<int64_t>(2, (seconds + 1) / 2))},
                {"keepalives_idle", "10"},
                {"keepalives_interval", "5"},
                {"keepalives_count", "3"}});
  given["target_session_attrs"] = "read-write";
  dial->settings_.assign(given.begin(), given.end());

  Deadline start = Now();
  const auto add = [&](const Address& address, bool is_listed) {
    auto& added = dial->candidates_.emplace_back(std::make_unique<Candidate>());
    added->address = address;
    added->is_listed = is_listed;
    added->start = start;
    start += is_listed ? kHeadStart : kHeadStartOfKnown;
    return added->start_early.status();
  };
  if (order.known) STRATA_RETURN_IF_ERROR(add(*order.known, false));
  for (size_t i = 0; i < hosts.size(); ++i) {
    STRATA_RETURN_IF_ERROR(
        add(hosts[(order.first_host + i) % hosts.size()], true));
    dial->hosts_ += (i == 0 ? "" : ", ") + hosts[i].ToString();
  }
  for (size_t i = 0; i < dial->candidates_.size(); ++i) {
    RunOnDetachedThread([dial, i] { dial->Try(i); });
  }
  return dial;
}

void Dial::Try(size_t number) {
  Candidate& candidate = *candidates_[number];
  if (Await(candidate.start_early.descriptor(), false, done_,
            candidate.start) == Wakeup::kStopped) {
    return;
  }
  const Address& address = candidate.address;
  std::vector<const char*> keywords = {"host", "hostaddr", "port"};
  std::vector<const char*> values = {
      address.host.c_str(), address.hostaddr.c_str(), address.port.c_str()};
  for (const auto& [keyword, value] : settings_) {
    keywords.push_back(keyword.c_str());
    values.push_back(value.c_str());
  }
  keywords.push_back(nullptr);
  values.push_back(nullptr);
  Handle handle(
      PQconnectdbParams(keywords.data(), values.data(), /*expand_dbname=*/0),
      PQfinish);

  const std::lock_guard lock(mutex_);
  if (done_.IsSet()) return;
  if (PQstatus(handle.get()) == CONNECTION_OK) {
    winner_.address = {.host = TextOrEmpty(PQhost(handle.get())),
                       .hostaddr = TextOrEmpty(PQhostaddr(handle.get())),
                       .port = TextOrEmpty(PQport(handle.get())),
                       .position = address.position};
    winner_.handle = std::move(handle);
    return done_.Set();
  }
  candidate.error = PQerrorMessage(handle.get());
  if (++failures_ == candidates_.size()) return done_.Set();
  if (number + 1 < candidates_.size()) {
    candidates_[number + 1]->start_early.Set();
  }
}

StatusOr<Dial::Winner> Dial::Take() {
  const std::lock_guard lock(mutex_);
  if (winner_.handle != nullptr) return std::move(winner_);
  std::string errors;
  for (const auto& candidate : candidates_) {
    if (candidate->is_listed) errors += candidate->error;
  }
  return ConnectError(errors);
}

}  // namespace strata::postgres
