#include "node/limits/tenants/prefix_ledger.h"

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "engine/store/pinned_reader.h"
#include "node/common/errors.h"

namespace strata::node {

// Each write reads the first fields.
struct alignas(64) PrefixLedger::Account {
  int64_t used_bytes() const {
    return usage.live_bytes + usage.history_bytes +
           usage.rows * kRowOverheadBytes;
  }
  bool ExceedsBytes(int64_t more) const {
    return limit.bytes > 0 &&
           std::cmp_greater(used_bytes() + reserved_bytes + more, limit.bytes);
  }
  // The margin has space for two updates of the largest value.
  bool FitsMargin(int64_t more) const {
    constexpr int64_t kSmallMargin = 4 << 20;
    const auto bytes =
        static_cast<int64_t>(std::min<uint64_t>(limit.bytes, INT64_MAX / 4));
    const int64_t start = std::max(bytes, least_used_bytes);
    const int64_t margin =
        std::max(start / 4, std::min(2 * start, kSmallMargin));
    return used_bytes() + reserved_bytes + more <= start + margin;
  }
  bool ExceedsKeys(int64_t more) const {
    return limit.keys > 0 && more > 0 &&
           std::cmp_greater(usage.keys + reserved_keys + more, limit.keys);
  }

  State state = State::kUncounted;
  PrefixLimit limit;
  engine::RangeUsage usage;
  int64_t reserved_bytes = 0;
  int64_t reserved_keys = 0;
  // Taken as ample room, and given back by the next rows. A write that fails
  // leaves too much here, which only makes others reserve.
  int64_t unreserved_bytes = 0;
  int64_t unreserved_puts = 0;
  // The revision of the last row, which reads may not see yet.
  Revision last_revision;
  engine::RangeUsage before_last;

  // Since the limit was set or first counted. A prefix that has been over its
  // limit all that time needs a margin too, which then starts here.
  int64_t least_used_bytes = 0;
  uint64_t compactions = 0;
  uint64_t exceeded = 0;
  Time next_warning = Time::min();
  std::string prefix;  // constant
};

namespace {

// Writes in flight may take one part in this many of the room that is left
// without a reservation, so a limit may be exceeded by as much.
constexpr int64_t kAmpleShare = 32;
constexpr Duration kExceededWarningPeriod = std::chrono::minutes(1);

// An overwritten value is assumed to be as large as the new one, and a deleted
// one as large as the average.
engine::RangeUsage GrowthBy(engine::RowObserver::Kind kind, int64_t bytes,
                            const engine::RangeUsage& now) {
  using Kind = engine::RowObserver::Kind;
  if (kind == Kind::kCreate) return {.keys = 1, .rows = 1, .live_bytes = bytes};
  if (kind == Kind::kOverwrite) return {.rows = 1, .history_bytes = bytes};
  const int64_t average = now.keys > 0 ? now.live_bytes / now.keys : 0;
  return {.keys = -1,
          .rows = 1,
          .live_bytes = -average,
          .history_bytes = bytes + average};
}

// Ordered as the strings are, except that different ones may be equal.
uint64_t HeadOf(std::string_view text) {
  std::array<char, sizeof(uint64_t)> head = {};
  text.copy(head.data(), head.size());
  return LoadBig64(head.data());
}

// Like upper_bound, without branches that random keys would mispredict.
// REQUIRES: !heads.empty()
size_t CountUpToHead(std::span<const uint64_t> heads, uint64_t head) {
  size_t first = 0;
  for (size_t left = heads.size(); left > 1; left -= left / 2) {
    first += left / 2 * static_cast<size_t>(heads[first + left / 2] <= head);
  }
  return first + static_cast<size_t>(heads[first] <= head);
}

int64_t HistoryRows(const engine::RangeUsage& usage) {
  return usage.rows - usage.keys;
}

uint64_t NotNegative(int64_t number) {
  return static_cast<uint64_t>(std::max<int64_t>(number, 0));
}

}  // namespace

PrefixLedger::PrefixLedger(const Loop* clock, Logger* logger,
                           std::function<void(bool)> on_stale)
    : clock_(clock), logger_(logger), on_stale_(std::move(on_stale)) {}

void PrefixLedger::SetLimits(const LimitsByPrefix& limits) {
  const MutexLock lock(&mutex_);
  const std::vector<Entry> old = std::exchange(entries_, {});
  auto kept = old.begin();
  for (const auto& [prefix, limit] : limits) {
    while (kept != old.end() && kept->prefix < prefix) ++kept;
    Entry entry = {.prefix = prefix,
                   .parent = FindAmong(entries_.size(), prefix),
                   .account = {}};
    if (kept != old.end() && kept->prefix == prefix) {
      entry.account = kept->account;
    } else {
      entry.account = std::make_shared<Account>();
      entry.account->prefix = prefix;
    }
    if (entry.account->limit != limit) {
      entry.account->next_warning = Time::min();
      entry.account->least_used_bytes = entry.account->used_bytes();
    }
    entry.account->limit = limit;
    entries_.push_back(std::move(entry));
  }
  heads_.clear();
  if (entries_.empty()) return;
  const std::string& first = entries_.front().prefix;
  common_.assign(first.begin(),
                 std::ranges::mismatch(first, entries_.back().prefix).in1);
  for (const Entry& entry : entries_) {
    heads_.push_back(
        HeadOf(std::string_view(entry.prefix).substr(common_.size())));
  }
}

size_t PrefixLedger::Find(std::string_view key) const {
  if (heads_.empty() || !key.starts_with(common_)) return kNoEntry;
  const uint64_t head = HeadOf(key.substr(common_.size()));
  const size_t count = CountUpToHead(heads_, head);
  if (count == 0) return kNoEntry;
  if (count > 1 && heads_[count - 2] == head) {
    const auto equal = std::ranges::lower_bound(heads_, head) - heads_.begin();
    const auto after = std::ranges::upper_bound(
        entries_.begin() + equal,
        entries_.begin() + static_cast<ptrdiff_t>(count), key, {},
        [](const Entry& entry) { return std::string_view(entry.prefix); });
    return FindAmong(static_cast<size_t>(after - entries_.begin()), key);
  }
  // The head usually has the whole rest of the prefix, which saves reading it.
  const Entry& last = entries_[count - 1];
  __builtin_prefetch(last.account.get());
  const size_t rest = last.prefix.size() - common_.size();
  const auto same =
      static_cast<size_t>(std::countl_zero(head ^ heads_[count - 1])) / 8;
  if (rest <= same && last.prefix.size() <= key.size()) return count - 1;
  // If `last` is after `key`, they share the head, and so the shorter prefixes.
  return FindAmong(count, key);
}

// Each prefix of `key` is also one of the last entry that is not after `key`.
size_t PrefixLedger::FindAmong(size_t count, std::string_view key) const {
  size_t at = count == 0 ? kNoEntry : count - 1;
  while (at != kNoEntry && !key.starts_with(entries_[at].prefix)) {
    at = entries_[at].parent;
  }
  return at;
}

std::vector<PrefixUsage> PrefixLedger::List() const {
  std::vector<PrefixUsage> list;
  const MutexLock lock(&mutex_);
  list.reserve(entries_.size());
  for (const Entry& entry : entries_) {
    const engine::RangeUsage usage = entry.account->usage;
    list.push_back({.prefix = entry.prefix,
                    .keys = NotNegative(usage.keys),
                    .rows = NotNegative(usage.rows),
                    .live_bytes = NotNegative(usage.live_bytes),
                    .history_bytes = NotNegative(usage.history_bytes),
                    .exceeded = entry.account->exceeded,
                    .estimated = entry.account->state != State::kExact});
  }
  return list;
}

void PrefixLedger::OnRow(std::string_view key, size_t value_bytes, Kind kind,
                         Revision revision) {
  const auto bytes = static_cast<int64_t>(key.size() + value_bytes);
  const MutexLock lock(&mutex_);
  for (size_t i = Find(key); i != kNoEntry; i = entries_[i].parent) {
    Account& account = *entries_[i].account;
    if (std::exchange(account.last_revision, revision) != revision) {
      account.before_last = account.usage;
    }
    account.usage = account.usage + GrowthBy(kind, bytes, account.usage);
    if (kind != Kind::kDelete) {
      account.unreserved_bytes -=
          std::min(account.unreserved_bytes, bytes + kRowOverheadBytes);
      account.unreserved_puts -= std::min<int64_t>(account.unreserved_puts, 1);
    }
    if (kind != Kind::kCreate) {
      account.state = std::max(account.state, State::kUnsplit);
    }
  }
}

void PrefixLedger::OnCompacted() {
  bool any = false;
  bool urgent = false;
  {
    const MutexLock lock(&mutex_);
    for (const Entry& entry : entries_) {
      Account& account = *entry.account;
      if (account.state == State::kExact && HistoryRows(account.usage) == 0) {
        continue;
      }
      ++account.compactions;
      account.state = std::max(account.state, State::kStale);
      any = true;
      urgent = urgent || account.ExceedsBytes(account.used_bytes());
    }
  }
  if (any) on_stale_(urgent);
}

bool PrefixLedger::TakeAmpleRoom(std::string_view key, int64_t bytes) {
  const MutexLock lock(&mutex_);
  const size_t longest = Find(key);
  for (size_t i = longest; i != kNoEntry; i = entries_[i].parent) {
    const Account& account = *entries_[i].account;
    if (account.state == State::kUncounted ||
        account.ExceedsBytes((account.unreserved_bytes + bytes) *
                             kAmpleShare) ||
        account.ExceedsKeys((account.unreserved_puts + 1) * kAmpleShare)) {
      return false;
    }
  }
  for (size_t i = longest; i != kNoEntry; i = entries_[i].parent) {
    entries_[i].account->unreserved_bytes += bytes;
    ++entries_[i].account->unreserved_puts;
  }
  return true;
}

std::vector<PrefixLedger::Charge> PrefixLedger::AccountsOf(
    std::string_view key) const {
  std::vector<Charge> charges;
  const MutexLock lock(&mutex_);
  for (size_t i = Find(key); i != kNoEntry; i = entries_[i].parent) {
    const AccountPtr& account = entries_[i].account;
    charges.push_back(
        {.account = account, .limits_keys = account->limit.keys > 0});
  }
  return charges;
}

bool PrefixLedger::NeedsCount(const Charge& charge) const {
  const MutexLock lock(&mutex_);
  const Account& account = *charge.account;
  return account.state == State::kUncounted ||
         (account.state == State::kStale && account.ExceedsBytes(charge.bytes));
}

Status PrefixLedger::Reserve(std::span<const Charge> charges,
                             std::string_view user) {
  bool refused = false;
  std::optional<Account> logged;
  {
    const MutexLock lock(&mutex_);
    for (const Charge& charge : charges) {
      Account& account = *charge.account;
      const bool fits =
          !account.ExceedsBytes(charge.bytes) ||
          (charge.may_use_margin && account.FitsMargin(charge.bytes));
      if (fits && !account.ExceedsKeys(charge.keys)) continue;
      ++account.exceeded;
      refused = refused || !account.limit.report_only;
      if (const Time now = clock_->Now();
          !logged && now >= account.next_warning) {
        account.next_warning = now + kExceededWarningPeriod;
        logged = account;
      }
    }
    for (const Charge& charge : refused ? charges.first(0) : charges) {
      charge.account->reserved_bytes += charge.bytes;
      charge.account->reserved_keys += charge.keys;
    }
  }
  if (logged) {
    logger_->Warn(
        logged->limit.report_only
            ? "a write exceeds the limit of its prefix, which only reports"
            : "refused a write that exceeds the limit of its prefix",
        {{"prefix", Printable(logged->prefix, Limits::kMaxNameBytes)},
         {"user", Printable(user)},
         {"used-bytes", logged->used_bytes()},
         {"limit-bytes", logged->limit.bytes},
         {"keys", logged->usage.keys},
         {"limit-keys", logged->limit.keys}});
  }
  return refused ? errors::NoSpace() : Status::Ok();
}

void PrefixLedger::Release(std::span<const Charge> charges) {
  const MutexLock lock(&mutex_);
  for (const Charge& charge : charges) {
    charge.account->reserved_bytes -= charge.bytes;
    charge.account->reserved_keys -= charge.keys;
  }
}

PrefixLedger::State PrefixLedger::StateOf(const Account& account) const {
  const MutexLock lock(&mutex_);
  return account.state;
}

std::vector<PrefixLedger::Outdated> PrefixLedger::ListOutdated(
    State least) const {
  std::vector<Outdated> outdated;
  const MutexLock lock(&mutex_);
  for (const Entry& entry : entries_) {
    const Account& account = *entry.account;
    if (account.state < least) continue;
    const int64_t work =
        account.usage.rows +
        account.used_bytes() / engine::UsageScan::kBytesPerWork;
    outdated.push_back(
        {entry.account, account.state == State::kUncounted ? INT64_MAX : work});
  }
  return outdated;
}

// While the mutex is held, the apply thread cannot finish a revision that has
// rows for the account. So at most the last one is missing from the reader.
PrefixLedger::Count PrefixLedger::BeginCount(const Account& account,
                                             const engine::Store& store) const {
  const MutexLock lock(&mutex_);
  std::shared_ptr<const engine::PinnedReader> reader = store.Pin();
  const bool has_last = account.last_revision <= reader->revision();
  return {.scan = engine::UsageScan(std::move(reader), account.prefix),
          .assumed = has_last ? account.usage : account.before_last,
          .compactions = account.compactions};
}

void PrefixLedger::EndCount(const Count& count, Account* account) {
  const MutexLock lock(&mutex_);
  const engine::RangeUsage written = account->usage - count.assumed;
  const engine::RangeUsage error = count.scan.usage() - count.assumed;
  account->usage = account->usage + error;
  account->before_last = account->before_last + error;
  if (account->state == State::kUncounted ||
      account->used_bytes() < account->least_used_bytes) {
    account->least_used_bytes = account->used_bytes();
  }
  if (account->compactions != count.compactions) {
    account->state = State::kStale;
  } else if (HistoryRows(written) != 0) {
    account->state = State::kUnsplit;
  } else {
    account->state = State::kExact;
  }
}

}  // namespace strata::node
