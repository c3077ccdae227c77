#include "strata/lock.h"

#include <utility>

#include "base/format.h"
#include "recipes/queue_place.h"

namespace strata {

NamedLock::NamedLock(const Session& session, std::string_view name)
    : name_(Format("lock {}", name)),
      place_(std::make_unique<QueuePlace>(session, name)) {}

NamedLock::~NamedLock() = default;

Status NamedLock::Lock(Duration timeout) {
  return place_->Take("", timeout).WithContext(name_);
}

StatusOr<bool> NamedLock::TryLock(Duration timeout) {
  StatusOr<bool> locked = place_->TryTake("", timeout);
  if (!locked.ok()) return locked.status().WithContext(name_);
  return locked;
}

Status NamedLock::Unlock(Duration timeout) {
  return place_->Leave(timeout).WithContext(name_);
}

Status NamedLock::BeginLock(std::function<void(const Status&)> done) {
  return place_->BeginTake("", std::move(done)).WithContext(name_);
}

void NamedLock::Stop() { place_->Stop(); }
bool NamedLock::held() const { return place_->held(); }
Compare NamedLock::StillHeld() const { return place_->Owned(); }
const std::string& NamedLock::key() const { return place_->key(); }
Revision NamedLock::revision() const { return place_->created(); }

}  // namespace strata
