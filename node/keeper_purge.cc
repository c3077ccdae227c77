// The part of Keeper that proposes purges.

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/format.h"
#include "engine/history/keep_requests.h"
#include "engine/history/read/past_tally.h"
#include "engine/history/state/kept_state.h"
#include "engine/store/change_reader.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/store.h"
#include "node/auth/auth.h"
#include "node/common/errors.h"
#include "node/expirer.h"
#include "node/keeper.h"
#include "node/limits/space/disk_space.h"
#include "node/proposals.h"

namespace strata::node {
namespace {

// Well below the clients' default timeouts.
constexpr Duration kPurgeCountTime = std::chrono::seconds(2);

StatusOr<bool> DeletesNamed(const engine::Store& store, Revision revision,
                            const std::vector<engine::PurgedName>& names) {
  return engine::DeletesAny(store, revision, [&](std::string_view key) {
    const auto after = std::ranges::partition_point(
        names, [key](const auto& each) { return each.name <= key; });
    return after != names.begin() && SpanOf(after[-1]).Contains(key);
  });
}

}  // namespace

struct Keeper::PurgeJob {
  std::vector<engine::PurgedName> names;
  Purged done;
  EraseResult result;
  std::optional<engine::PastTally> tally;
  Time count_until = {};

  Mutex mutex;
  size_t replies GUARDED_BY(mutex) = 0;
  Status failure GUARDED_BY(mutex);
};

void Keeper::Purge(const PurgeRequest& request, const Purged& done) {
  if (const Status all = engine::RefusePurgeOfAllKeys(request); !all.ok())
    return done(all);
  auto names = engine::NamesOf(request);
  if (!names.ok()) return done(names.status());
  const Job job = std::make_shared<PurgeJob>();
  job->names = *std::move(names);
  job->done = done;
  Admit(done, [this, job] {
    if (!expirer_->IsBehind()) return ChooseRevision(job);
    // An expired value would pass for the current one, and stay.
    expirer_->Await({Expirer::kAllKeys}, [this, job](const Status& expired) {
      expired.ok() ? ChooseRevision(job) : job->done(expired);
    });
  });
}

// Assumes that old versions have the average size, and do not compress.
Status Keeper::CheckSpaceToSave() const {
  const auto reader = store_->Pin();
  const engine::Keyspace& keyspace = *reader->keyspace();
  double old_share = 0;
  {
    const ReaderLock lock(&keyspace.lock);
    const engine::KeyIndex& index = keyspace.index;
    const uint64_t changes =
        Total(index.frozen()).changes + index.delta().summary().changes;
    const uint64_t rows = std::max(
        changes - std::min(changes, index.swept().garbage), index.live());
    old_share = static_cast<double>(rows - index.live()) /
                static_cast<double>(rows + 1);
  }
  const engine::BackendSizes sizes = store_->Sizes();
  const auto needed = static_cast<int64_t>(
      old_share * static_cast<double>(sizes.in_use_bytes - sizes.kept_bytes +
                                      store_->memtable_bytes()));
  const SpaceGate& gate = *member_->space->gate();
  const auto reusable = static_cast<int64_t>(
      sizes.file_bytes - std::min(sizes.file_bytes, sizes.in_use_bytes));
  if (needed == 0 ||
      (gate.Check().ok() && needed <= gate.local_headroom() + reusable))
    return Status::Ok();
  return ResourceExhaustedError(
             Format("cannot purge: saving the history of the other keys may "
                    "take {} bytes, which the disk lacks; free some space, or "
                    "compact first",
                    needed))
      .WithReason(Reason::kDiskFull);
}

// A compaction leaves the deletes of its own revision, with their keys. So if
// the last write has deleted a purged key, another revision must follow. While
// NOSPACE is raised, etcd's rules allow none, and the values go without it.
void Keeper::ChooseRevision(const Job& job) {
  if (const Status space = CheckSpaceToSave(); !space.ok())
    return job->done(space);
  job->result.revision = store_->revision();
  const StatusOr<bool> named =
      DeletesNamed(*store_, job->result.revision, job->names);
  if (!named.ok()) return job->done(named.status());
  if (!*named) return PostCount(job);
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
  etcdserverpb::TxnRequest* const txn = request->mutable_txn();
  etcdserverpb::PutRequest* const put =
      txn->add_success()->mutable_request_put();
  put->set_key(std::string(engine::kPurgeKey));
  put->set_value("0");  // a watcher that decodes every value can take this one
  txn->add_success()->mutable_request_delete_range()->set_key(put->key());
  auth_->NameRoot(request.get());
  proposals_->ProposePastQuota(request, [this, job](const Status& written) {
    if (written.ok()) {
      ++job->result.revision;
    } else if (written.reason() == errors::NoSpace().reason()) {
      job->result.keeps_deleted_keys = true;
    } else {
      return job->done(written.WithContext(
          "cannot purge: a write must follow the key's deletion"));
    }
    PostCount(job);
  });
}

void Keeper::PostCount(const Job& job) {
  MutexLock posting(&mutex_);
  uncounted_.push_back(job);
  const bool posted = tasks_.Post([this] {
    MutexLock taking(&mutex_);
    const Job next = std::move(uncounted_.front());
    uncounted_.pop_front();
    taking.Unlock();
    Count(next);
  });
  if (posted) return;
  uncounted_.pop_back();
  posting.Unlock();
  job->done(errors::Stopped());
}

void Keeper::FailUncounted() {
  MutexLock lock(&mutex_);
  const std::deque<Job> jobs = std::exchange(uncounted_, {});
  lock.Unlock();
  for (const Job& job : jobs) job->done(errors::Stopped());
}

void Keeper::Count(const Job& job) {
  const Time now = member_->world.background->Now();
  if (!job->tally) job->count_until = now + kPurgeCountTime;
  engine::PastTally& tally =
      job->tally ? *job->tally
                 : job->tally.emplace(job->names, job->result.revision);
  if (const Status read = tally.Step(*store_->Pin()); !read.ok())
    return job->done(read);
  if (!tally.counts().exact && now < job->count_until) return PostCount(job);
  job->result.purged = tally.counts();
  ProposePurges(job, tally.last_removed());
}

// An entry for each name, because a KeepChange has one span of keys.
void Keeper::ProposePurges(const Job& job, Revision last_removed) {
  const auto reply = [job](const Status& applied) {
    MutexLock lock(&job->mutex);
    if (job->failure.ok()) job->failure = applied;
    if (++job->replies < job->names.size()) return;
    const Status failure = job->failure;
    lock.Unlock();
    failure.ok() ? job->done(job->result) : job->done(failure);
  };
  for (const engine::PurgedName& name : job->names) {
    Propose({.kind = KeepChange::Kind::kPurge,
             .purged = SpanOf(name),
             .counted_at = job->result.revision,
             .last_removed = last_removed},
            job->result.revision, reply);
  }
}

}  // namespace strata::node
