#include "library/shared/replica.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/host/threads.h"
#include "library/shared/messages.h"
#include "library/shared/state.h"

namespace strata::embed::shared {
namespace {

// A copy is replaced when it has applied this much of the feed.
constexpr uint64_t kCopyWordsMax = (32 << 20) / sizeof(uint64_t);
// It also keeps the writer from reusing pages. So it lives only as long as is
// needed for replacements to take a small share of the time.
constexpr int kLifetimePerOpenTime = 100;
constexpr Duration kLifetimeMin = std::chrono::seconds(1);
constexpr Duration kLifetimeMax = std::chrono::seconds(5);
// A copy that was not read for this long is dropped instead.
constexpr Duration kIdleTime = std::chrono::seconds(30);

}  // namespace

Replica::Replica(node::ReadOnlyOptions options, Feed* feed)
    : options_(std::move(options)),
      feed_(feed),
      current_(std::make_shared<CurrentStore>([this] { return Latest(); })) {
  loop_->Post([this] { Follow(); });
}

Replica::~Replica() {
  stopping_ = true;
  wake_.Notify();
  feed_->published()->Notify();
  loop_.reset();
  const MutexLock lock(&mutex_);
  watches_.reset();
  current_->Set(nullptr);
}

StatusOr<CurrentStore::Pointer> Replica::Latest() {
  if (!was_read_) was_read_ = true;
  if (const uint64_t needed = feed_->count(); count_ >= needed) {
    if (CurrentStore::Pointer store = current_->Get()) return store;
  }
  const MutexLock lock(&mutex_);
  RETURN_IF_ERROR(CatchUp());
  return copy_.store;
}

StatusOr<CurrentStore::Pointer> Replica::Freeze() const {
  ASSIGN_OR_RETURN(CurrentStore::Pointer store, FaultDomain::Critical([this] {
                     return node::ReadOnlyStore::OpenAt(options_,
                                                        feed_->end().index);
                   }));
  return store;
}

StatusOr<std::unique_ptr<WatchReader>> Replica::Watch(
    const WatchRequest& request) {
  const MutexLock lock(&mutex_);
  RETURN_IF_ERROR(CatchUp());
  if (watches_ == nullptr) {
    watches_ =
        std::make_unique<ReplicaWatches>(copy_.store, watch_feeder_.get());
    wake_.Notify();
  }
  return watches_->Watch(request);
}

bool Replica::ReadFeed(uint64_t* position, node::AppliedEntry* applied) const {
  std::string notes;
  if (!feed_->Read(position, &applied->entry, &notes)) return false;
  applied->revoked_keys.clear();
  if (notes.empty()) return true;
  Decoder decoder(std::move(notes));
  decoder(applied->revoked_keys);
  return decoder.Finish().ok();
}

std::optional<std::vector<node::AppliedEntry>> Replica::ReadFeedFrom(
    LogIndex first, const Feed::End& end) const {
  std::optional<uint64_t> position = feed_->Find(first, end.position);
  if (!position.has_value()) return std::nullopt;
  std::vector<node::AppliedEntry> entries;
  while (*position < end.position) {
    if (!ReadFeed(&*position, &entries.emplace_back())) return std::nullopt;
  }
  return entries;
}

// The copy has to load the leases only if the feed has lost entries that are
// not in the database yet.
StatusOr<Replica::Copy> Replica::OpenCopy() const {
  const Time began = MonotonicNow();
  Copy copy = {.end = feed_->end(), .reader_waits = feed_->reader_waits()};
  const auto from_feed = [&](LogIndex first) {
    return ReadFeedFrom(first, copy.end);
  };
  ASSIGN_OR_RETURN(copy.store, FaultDomain::Critical([&] {
                     return node::ReadOnlyStore::OpenAt(
                         options_, copy.end.index, from_feed);
                   }));
  copy.first_position = copy.end.position;
  copy.opened = MonotonicNow();
  copy.lifetime = std::clamp(kLifetimePerOpenTime * (copy.opened - began),
                             kLifetimeMin, kLifetimeMax);
  return copy;
}

bool Replica::Advance(Copy* copy) const {
  if (copy->store == nullptr || FaultDomain::CurrentIsBroken()) return false;
  return FaultDomain::Critical([&] {
    const Feed::End end = feed_->end();
    node::AppliedEntry next;
    while (copy->end.position < end.position) {
      if (!ReadFeed(&copy->end.position, &next) ||
          !copy->store->Apply(next.entry, std::move(next.revoked_keys)).ok()) {
        return false;
      }
    }
    copy->end = end;
    return true;
  });
}

Status Replica::CatchUp() {
  if (Advance(&copy_)) {
    Use(copy_);
    return Status::Ok();
  }
  Use({});
  ASSIGN_OR_RETURN(Copy copy, OpenCopy());
  Use(std::move(copy));
  return Status::Ok();
}

// The store comes first, because Latest reads it after the count.
void Replica::Use(Copy copy) {
  current_->Set(copy.store);
  count_ = copy.end.count;
  copy_ = std::move(copy);
  if (watches_ != nullptr && copy_.store != nullptr)
    watches_->Show(copy_.store);
}

// Watches need each entry immediately. Otherwise it is enough to stay within
// the feed.
void Replica::Follow() {
  for (Time next_check = {};;) {
    const uint32_t woken = wake_.Read();
    const uint32_t published = feed_->published()->Read();
    if (stopping_ || FaultDomain::CurrentIsBroken()) return;
    const bool has_watches = FollowOnce();
    if (MonotonicNow() >= next_check) {
      TrimWatches();
      ReplaceIfDue();
      next_check = MonotonicNow() + kPollInterval;
    }
    if (has_watches) {
      feed_->published()->Wait(published, kPollInterval);
    } else {
      wake_.Wait(woken, kPollInterval);
    }
  }
}

bool Replica::FollowOnce() {
  const MutexLock lock(&mutex_);
  if (watches_ == nullptr) {
    Use(Advance(&copy_) ? copy_ : Copy());
    return false;
  }
  was_read_ = true;
  const Status caught_up = CatchUp();
  // A shortage only delays the watches.
  if (!caught_up.ok() && !IsShortage(caught_up)) watches_->Fail(caught_up);
  return true;
}

void Replica::TrimWatches() {
  const MutexLock lock(&mutex_);
  if (watches_ == nullptr) return;
  watches_->Trim();
  if (watches_->empty()) watches_.reset();
}

bool Replica::NeedsReplacement() {
  const MutexLock lock(&mutex_);
  const bool is_due = MonotonicNow() - copy_.opened > copy_.lifetime ||
                      feed_->reader_waits() != copy_.reader_waits;
  return copy_.store != nullptr &&
         (copy_.end.position - copy_.first_position > kCopyWordsMax ||
          (is_due && !copy_.store->PinsNewestState()));
}

void Replica::ReplaceIfDue() {
  const Time now = MonotonicNow();
  if (was_read_.exchange(false)) last_read_ = now;
  if (!NeedsReplacement()) return;
  StatusOr<Copy> opened = now - last_read_ < kIdleTime ? OpenCopy() : Copy();
  if (IsShortage(opened.status())) return;
  Copy next = opened.ok() ? *std::move(opened) : Copy();
  // Most of the work, and the old store's destruction, need not delay reads.
  const bool usable = Advance(&next);
  const CurrentStore::Pointer old = current_->Get();
  const MutexLock lock(&mutex_);
  // The replacement may lack changes that were compacted a moment ago. Watches
  // get those from the old store.
  if (watches_ != nullptr && Advance(&copy_)) Use(copy_);
  Use(usable && Advance(&next) ? next : Copy());
}

}  // namespace strata::embed::shared
