#include "library/embedded/lease_times.h"

#include "base/bytes.h"

namespace strata::embed {
namespace {

// The lease, or 0 in a free record, and the time. No record crosses a page, so
// a killed process has written all of it or none.
constexpr size_t kLeaseTimeBytes = 16;

}  // namespace

Status LeaseTimes::Open(Env* env, const std::string& path) {
  ASSIGN_OR_RETURN(file_, env->Open(path, OpenMode::kCreate));
  ASSIGN_OR_RETURN(const uint64_t size, file_->Size());
  std::string bytes(size, '\0');
  RETURN_IF_ERROR(file_->ReadAt(0, size, bytes.data()));
  const MutexLock lock(&mutex_);
  for (; end_ + kLeaseTimeBytes <= size; end_ += kLeaseTimeBytes) {
    const LeaseId id(static_cast<int64_t>(LoadLittle64(&bytes[end_])));
    if (id == LeaseId()) {
      free_offsets_.push_back(end_);
    } else {
      leases_[id] = {end_, Time(LoadLittle64(&bytes[end_ + 8]))};
    }
  }
  return Status::Ok();
}

Status LeaseTimes::Set(LeaseId id, Time renewed) {
  const MutexLock lock(&mutex_);
  const auto [at, is_new] = leases_.try_emplace(id);
  Place& place = at->second;
  place.renewed = renewed;
  if (!is_new) return Write(id, place);
  place.offset = free_offsets_.empty() ? end_ : free_offsets_.back();
  if (!Write(id, place).ok()) {
    leases_.erase(at);
  } else if (free_offsets_.empty()) {
    end_ += kLeaseTimeBytes;
  } else {
    free_offsets_.pop_back();
  }
  return Status::Ok();
}

// A record that cannot be cleared stays known, so that no lease gets two.
void LeaseTimes::Erase(LeaseId id) {
  const MutexLock lock(&mutex_);
  const auto at = leases_.find(id);
  if (at == leases_.end() || !Write(LeaseId(), at->second).ok()) return;
  free_offsets_.push_back(at->second.offset);
  leases_.erase(at);
}

Time LeaseTimes::GetOrSet(LeaseId id, Time now) {
  MutexLock lock(&mutex_);
  const auto at = leases_.find(id);
  if (at != leases_.end()) return at->second.renewed;
  lock.Unlock();
  Set(id, now).IgnoreError();
  return now;
}

std::vector<LeaseId> LeaseTimes::List() {
  const MutexLock lock(&mutex_);
  std::vector<LeaseId> ids;
  ids.reserve(leases_.size());
  for (const auto& [id, place] : leases_) ids.push_back(id);
  return ids;
}

Status LeaseTimes::Write(LeaseId id, const Place& place) {
  char record[kLeaseTimeBytes];
  StoreLittle64(record, id.value());
  StoreLittle64(record + 8, place.renewed.count());
  return file_->WriteAt(place.offset, {record, sizeof record});
}

}  // namespace strata::embed
