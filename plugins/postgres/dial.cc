#include "plugins/postgres/dial.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <iterator>
#include <list>
#include <string_view>
#include <vector>

#include "plugins/postgres/conninfo.h"
#include "plugins/postgres/errors.h"
#include "plugins/postgres/values.h"

namespace strata::postgres {
namespace {

// How long an address is tried alone, and how soon one that refused is tried
// again while others are silent: a standby may be promoted meanwhile.
constexpr Duration kHeadStart = std::chrono::milliseconds(250);
constexpr Duration kHeadStartOfKnown = std::chrono::seconds(1);
constexpr Duration kRetryPause = std::chrono::milliseconds(500);

// Calls PQconnectStartParams or PQpingParams.
template <typename Function>
auto CallWith(const Keywords& settings, Function function) {
  std::vector<const char*> keywords, values;
  for (const auto& [keyword, value] : settings) {
    keywords.push_back(keyword.c_str());
    values.push_back(value.c_str());
  }
  keywords.push_back(nullptr);
  values.push_back(nullptr);
  return function(keywords.data(), values.data(), /*expand_dbname=*/0);
}

Handle StartConnecting(const Keywords& settings) {
  return {CallWith(settings, PQconnectStartParams), PQfinish};
}

// libpq checks the settings first, and then opens no socket for port 0.
bool AreInvalid(Keywords settings) {
  settings["port"] = "0";
  return CallWith(settings, PQpingParams) == PQPING_NO_ATTEMPT;
}

Status FailureOf(const PGconn* handle) {
  return LoginError(PQerrorMessage(handle),
                    PQconnectionNeedsPassword(handle) != 0);
}

// The hosts may also come from the environment or a service file. libpq merges
// those, and then refuses the invalid setting before it opens a socket.
std::vector<Address> ListHosts(Keywords given) {
  given["target_session_attrs"] = "invalid";
  Keywords merged = KeywordsOf(StartConnecting(given).get());
  const auto names = SplitAt(merged["host"], ',');
  const auto numbers = SplitAt(merged["hostaddr"], ',');
  const auto ports = SplitAt(merged["port"], ',');
  const size_t count = std::max(names.size(), numbers.size());
  const auto fits = [count](const std::vector<std::string>& items) {
    return items.size() == count || items == std::vector<std::string>{""};
  };
  if (!fits(names) || !fits(numbers) ||
      (ports.size() != 1 && ports.size() != count)) {
    // libpq says what is wrong with it.
    return {{merged["host"], merged["hostaddr"], merged["port"]}};
  }
  std::vector<Address> hosts;
  hosts.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    const std::string& port = ports[i % ports.size()];
    hosts.push_back({.host = names[i % names.size()],
                     .hostaddr = numbers[i % numbers.size()],
                     .port = port.empty() ? "5432" : port,
                     .position = i});
  }
  return hosts;
}

// libpq applies connect_timeout only to connections that block. It makes 1
// second 2.
std::optional<Duration> ConnectTimeout(const Keywords& settings) {
  const auto given = settings.find("connect_timeout");
  if (given == settings.end()) return std::nullopt;
  const std::string& text = given->second;
  int seconds = 0;
  std::from_chars(text.data(), text.data() + text.size(), seconds);
  if (seconds <= 0) return std::nullopt;
  return std::chrono::seconds(std::max(2, seconds));
}

// libpq would block on the name, and never leave a silent address for the next.
bool NeedsLookup(const Address& address) {
  const std::string& host = address.host;
  return address.hostaddr.empty() && !host.empty() && host[0] != '/' &&
         host[0] != '@' && !host.contains(',') && !IsNumericAddress(host);
}

// The attempts to reach one address.
struct Candidate {
  bool is_active() const { return lookup != nullptr || handle != nullptr; }

  Address address = {};
  // If active, when it has been silent too long; otherwise, its next attempt.
  Deadline due = Deadline::max();
  std::shared_ptr<const NameLookup> lookup = nullptr;
  Handle handle{nullptr, PQfinish};
  bool awaits_room = false;  // in the socket, rather than a response
  bool is_logged_in = false;
  std::string refusal = {};  // by the check that follows the login
  Status error = {};         // of the last attempt that has ended
};

}  // namespace

// One call of Dial. It fails when every candidate has failed once.
class Dialer::Search {
 public:
  Search(Dialer* dialer, const DialOrder& order, Duration timeout);
  StatusOr<Winner> Run(const Event& stop);

 private:
  using Position = std::list<Candidate>::iterator;

  void Start(Position at);
  // Inserts a candidate for each further address of the host.
  void Resolved(Position at);
  void Connect(Position at);
  // These return whether the candidate has won.
  bool Continue(Position at);
  bool Check(Position at);
  void Fail(Position at, Status error);
  void ScheduleNext(Position at, Duration delay);
  Status Failure() const;

  Dialer* const dialer_;
  const std::optional<Address> known_;
  Keywords settings_;
  const Duration timeout_;
  std::list<Candidate> candidates_;
};

Dialer::Search::Search(Dialer* dialer, const DialOrder& order, Duration timeout)
    : dialer_(dialer),
      known_(order.known),
      settings_(ParseConnectionString(dialer->conninfo_)),
      timeout_(ConnectTimeout(settings_).value_or(timeout)) {
  const std::vector<Address> hosts = ListHosts(settings_);
  if (known_) candidates_.push_back({.address = *known_});
  for (size_t i = 0; i < hosts.size(); ++i) {
    const Address& host = hosts[(order.first_host + i) % hosts.size()];
    if (host != known_) candidates_.push_back({.address = host});
  }
  candidates_.front().due = Now();
  settings_.insert({{"fallback_application_name", "strata"},
                    {"keepalives_idle", "10"},
                    {"keepalives_interval", "5"},
                    {"keepalives_count", "3"}});
  settings_["target_session_attrs"] = "any";  // see Check
}

StatusOr<Dialer::Winner> Dialer::Search::Run(const Event& stop) {
  while (true) {
    std::vector<Position> active;
    std::vector<Watched> watched;
    Deadline next = Deadline::max();
    for (auto at = candidates_.begin(); at != candidates_.end(); ++at) {
      if (!at->is_active() && HasPassed(at->due)) Start(at);
      next = std::min(next, at->due);
      if (!at->is_active()) continue;
      active.push_back(at);
      watched.push_back(
          at->lookup != nullptr
              ? Watched{at->lookup->done.descriptor()}
              : Watched{PQsocket(at->handle.get()), at->awaits_room});
    }
    STRATA_RETURN_IF_ERROR(Failure());
    if (AwaitAny(watched, stop, next) == Wakeup::kStopped) {
      return StoppedError();
    }
    for (size_t i = 0; i < active.size(); ++i) {
      const Position at = active[i];
      if (watched[i].is_ready && Continue(at)) {
        return Winner{std::move(at->handle), at->address};
      }
      if (!watched[i].is_ready && HasPassed(at->due)) {
        const std::string server = at->address.ToString();
        Fail(at, ConnectTimeout(settings_)
                     ? SilenceError(server, timeout_, "connect_timeout")
                     : SilenceError(server, timeout_));
      }
    }
  }
}

void Dialer::Search::Start(Position at) {
  ScheduleNext(at, at->address == known_
                       ? std::min(kHeadStartOfKnown, timeout_ / 4)
                       : std::min(kHeadStart, timeout_ / 8));
  at->due = DeadlineAfter(timeout_);
  if (!NeedsLookup(at->address)) return Connect(at);
  auto& lookup = dialer_->lookups_[at->address.host];
  if (lookup == nullptr) {
    auto started = NameLookup::Start(at->address.host);
    if (!started.ok()) return Fail(at, started.status());
    lookup = *std::move(started);
  }
  at->lookup = lookup;
}

void Dialer::Search::Resolved(Position at) {
  const auto lookup = std::exchange(at->lookup, nullptr);
  dialer_->lookups_.erase(at->address.host);
  const StatusOr<std::vector<std::string>> numbers = lookup->result();
  if (!numbers.ok()) return Fail(at, numbers.status());
  const auto following = std::next(at);
  for (const std::string& number : *numbers) {
    Address address = at->address;
    address.hostaddr = number;
    if (&number == &numbers->front()) {
      at->address = address;
    } else if (address != known_) {
      candidates_.insert(following, {.address = address});
    }
  }
  ScheduleNext(at, std::min(kHeadStart, timeout_ / 8));
  Connect(at);
}

void Dialer::Search::Connect(Position at) {
  settings_["host"] = at->address.host;
  settings_["hostaddr"] = at->address.hostaddr;
  settings_["port"] = at->address.port;
  at->handle = StartConnecting(settings_);
  if (PQstatus(at->handle.get()) == CONNECTION_BAD) {
    const Status error = FailureOf(at->handle.get());
    if (!AreInvalid(settings_)) return Fail(at, error);
    return Fail(at, InvalidArgumentError(error.message() +
                                         "; correct the connection string"));
  }
  PQsetErrorVerbosity(at->handle.get(), PQERRORS_VERBOSE);
  // libpq would print the server's notices.
  PQsetNoticeReceiver(at->handle.get(), [](void*, const PGresult*) {}, nullptr);
  at->awaits_room = true;
  at->is_logged_in = false;
  at->refusal.clear();
}

bool Dialer::Search::Continue(Position at) {
  at->due = DeadlineAfter(timeout_);
  if (at->lookup != nullptr) {
    Resolved(at);
    return false;
  }
  if (at->is_logged_in) return Check(at);
  PGconn* const handle = at->handle.get();
  const PostgresPollingStatusType state = PQconnectPoll(handle);
  at->awaits_room = state == PGRES_POLLING_WRITING;
  at->is_logged_in = state == PGRES_POLLING_OK;
  if (at->is_logged_in) PQsetErrorVerbosity(handle, PQERRORS_DEFAULT);
  if (state == PGRES_POLLING_FAILED ||
      (at->is_logged_in &&
       PQsendQuery(handle, "SHOW transaction_read_only") == 0)) {
    Fail(at, FailureOf(handle));
  }
  return false;
}

// libpq's own check believes what is reported at the login. A pooler reports
// what it once heard from its server, even if that is promoted or down by now.
bool Dialer::Search::Check(Position at) {
  PGconn* const handle = at->handle.get();
  const bool is_open = PQconsumeInput(handle) != 0;
  while (PQisBusy(handle) == 0) {
    const Rows rows(PQgetResult(handle));
    if (rows.get() == nullptr) {
      if (is_open && at->refusal.empty()) return true;
      break;
    }
    if (!at->refusal.empty() || rows.Bytes(0, 0) == "off") continue;
    at->refusal = rows.size() > 0
                      ? "session is read-only; name the primary in the "
                        "connection string; a standby is never used"
                      : PQresultErrorMessage(rows.get());
  }
  if (is_open && at->refusal.empty()) return false;
  Fail(at,
       LoginError(at->refusal.empty() ? PQerrorMessage(handle) : at->refusal,
                  /*needs_password=*/false)
           .WithContext(at->address.ToString()));
  return false;
}

void Dialer::Search::Fail(Position at, Status error) {
  const Address& address = at->address;
  // Given a number, libpq does not name the host.
  const std::string text = error.message();
  if (!text.contains(address.host)) {
    error = error.WithContext(address.host);
  }
  const bool may_pass = error.code() == Code::kUnavailable;
  at->due = may_pass ? DeadlineAfter(kRetryPause) : Deadline::max();
  at->lookup = nullptr;
  at->handle = nullptr;
  at->error = std::move(error);
  ScheduleNext(at, Duration::zero());
}

// Brings the first attempt of the candidate after `at` forward.
void Dialer::Search::ScheduleNext(Position at, Duration delay) {
  if (++at == candidates_.end() || at->is_active() || !at->error.ok()) {
    return;
  }
  at->due = std::min(at->due, DeadlineAfter(delay));
}

// OK while a candidate has not failed.
Status Dialer::Search::Failure() const {
  Code code = Code::kUnavailable;
  std::string errors;
  for (const Candidate& candidate : candidates_) {
    if (candidate.error.ok()) return Status::Ok();
    if (code == Code::kUnavailable) code = candidate.error.code();
    const std::string text = candidate.error.message();
    if (!errors.contains(text)) {
      errors += (errors.empty() ? "" : "; ") + text;
    }
  }
  return Status(code, errors);
}

std::string Address::ToString() const {
  const std::string& name = host.empty() ? hostaddr : host;
  return (name.empty() ? "the default host" : name) +
         (port.empty() ? "" : " port " + port);
}

StatusOr<Dialer::Winner> Dialer::Dial(const DialOrder& order, Duration timeout,
                                      const Event& stop) {
  if (stop.IsSet()) return StoppedError();
  StatusOr<Winner> winner = Search(this, order, timeout).Run(stop);
  if (winner.ok() || stop.IsSet() || !MayMisplacePassword(conninfo_))
    return winner;
  return winner.status().WithMessage(
      "cannot connect, and the reason may quote a part of the password; "
      "percent-encode each @ and / in the URI's password and database");
}

}  // namespace strata::postgres
