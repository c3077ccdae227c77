// The exported functions for a cluster member inside the program.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/strings.h"
#include "library/c/options.h"
#include "library/c/requests.h"
#include "library/c/store.h"
#include "strata/member.h"

namespace strata::c {
namespace {

// A Member itself looks at the leadership twice per heartbeat.
constexpr Duration kLeadershipPollPeriod = std::chrono::milliseconds(50);

// Why a member has stopped. Thread-safe.
class StopSignal {
 public:
  void Set(const Status& reason) {
    const MutexLock lock(&mutex_);
    reason_ = reason;
    changed_.NotifyAll();
  }
  // Returns the reason, or OK if the member still runs after `timeout`.
  Status Wait(Duration timeout) {
    const MutexLock lock(&mutex_);
    while (reason_.ok() && changed_.WaitFor(&mutex_, timeout)) {
    }
    return reason_;
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  Status reason_ GUARDED_BY(mutex_);
};

class MemberStore : public Store {
 public:
  MemberStore(std::unique_ptr<Member> member, std::shared_ptr<StopSignal> stop)
      : Store(std::move(member)), stop_(std::move(stop)) {}

  Member* member() const { return static_cast<Member*>(db()); }

  // Polls, because on_leadership may omit a change that is soon undone, and a
  // caller that has seen that change must also see its end.
  StatusOr<Leadership> WaitForChange(const std::optional<Leadership>& known,
                                     Duration timeout) const {
    for (Duration pause = Duration::zero();; timeout -= pause) {
      RETURN_IF_ERROR(stop_->Wait(pause));
      if (member()->closed()) return UnavailableError("the member is closed");
      Leadership now = member()->leadership();
      // A failed election raises the term, which is not a change of leader.
      if (now.leader == MemberId()) now.term = 0;
      if (now != known || timeout == Duration::zero()) return now;
      pause = std::min(timeout, kLeadershipPollPeriod);
    }
  }

 private:
  // Shared with on_fatal, because the member outlives this field.
  const std::shared_ptr<StopSignal> stop_;
};

// Adapts a `body` that takes a MemberStore for With<Store>. Borrows `body`.
template <typename Body>
auto OfMember(const Body& body) {
  return [&body](const StorePtr& store)
             -> decltype(body(std::declval<const MemberStore&>())) {
    const auto* member = dynamic_cast<const MemberStore*>(store.get());
    if (member != nullptr) return body(*member);
    return FailedPreconditionError(
        "the store is not a cluster member; open it with strata_member_start");
  };
}

struct MemberList : Object {
  const char* Keep(std::string text) {
    return texts.emplace_back(std::move(text)).c_str();
  }

  std::deque<std::string> texts;
  std::deque<strata_member_info> members;
  std::vector<const strata_member_info*> pointers;
  strata_member_list list = {};
};

StatusOr<const strata_member_list*> GetMemberList(const MemberStore& store) {
  ASSIGN_OR_RETURN(const std::vector<ClusterMember> members,
                   store.member()->Members());
  const auto result = std::make_shared<MemberList>();
  for (const ClusterMember& member : members) {
    result->members.push_back(
        {.id = member.id.value(),
         .name = result->Keep(member.name),
         .peer_urls = result->Keep(Join(member.peer_urls, ",")),
         .client_urls = result->Keep(Join(member.client_urls, ",")),
         .is_learner = member.is_learner});
    result->pointers.push_back(&result->members.back());
  }
  result->list = {.members = result->pointers.data(), .count = members.size()};
  return Publish(&result->list, result);
}

}  // namespace

extern "C" {

const strata_error* strata_member_start(const char* directory,
                                        const char* const* options,
                                        strata_db** db) {
  return Create(db, [&]() -> StatusOr<strata_db*> {
    RETURN_IF_ERROR(CheckLocation("directory", directory));
    ASSIGN_OR_RETURN(MemberOptions parsed, ParseMemberOptions(options));
    const auto stop = std::make_shared<StopSignal>();
    parsed.db.on_fatal = [stop](const Status& reason) { stop->Set(reason); };
    ASSIGN_OR_RETURN(auto member, Member::Start(directory, std::move(parsed)));
    return NewHandle<MemberStore>(std::move(member), stop);
  });
}

const strata_error* strata_member_wait_ready(strata_db* db,
                                             int64_t timeout_ms) {
  return With<Store>(db, OfMember([&](const MemberStore& store) {
                       return store.member()->WaitReady(ToTimeout(timeout_ms));
                     }));
}

const strata_error* strata_member_id(strata_db* db, uint64_t* id) {
  return With<Store>(db, id, OfMember([](const MemberStore& store) {
                       return StatusOr<uint64_t>(store.member()->id().value());
                     }));
}

const strata_error* strata_member_leadership(strata_db* db,
                                             const strata_leadership* known,
                                             int64_t timeout_ms,
                                             strata_leadership* now) {
  std::optional<Leadership> before;
  if (known != nullptr) {
    before = Leadership{.leader = MemberId(known->leader),
                        .is_self = known->is_self != 0,
                        .term = known->term};
  }
  const auto wait =
      [&](const MemberStore& store) -> StatusOr<strata_leadership> {
    ASSIGN_OR_RETURN(const Leadership after,
                     store.WaitForChange(before, ToTimeout(timeout_ms)));
    return strata_leadership{after.leader.value(), after.term, after.is_self};
  };
  return With<Store>(db, now, OfMember(wait));
}

const strata_error* strata_members(strata_db* db,
                                   const strata_member_list** list) {
  return With<Store>(db, list, OfMember(GetMemberList));
}

const strata_error* strata_member_add(strata_db* db, const char* peer_url,
                                      unsigned flags, uint64_t* id) {
  const auto add = [&](const MemberStore& store) -> StatusOr<uint64_t> {
    if (peer_url == nullptr) return NullError("peer_url");
    RETURN_IF_ERROR(CheckFlags(flags, STRATA_LEARNER));
    ASSIGN_OR_RETURN(const MemberId added,
                     flags == STRATA_LEARNER
                         ? store.member()->AddLearner(peer_url)
                         : store.member()->AddMember(peer_url));
    return added.value();
  };
  return With<Store>(db, id, OfMember(add));
}

const strata_error* strata_member_promote(strata_db* db, uint64_t id) {
  return With<Store>(db, OfMember([&](const MemberStore& store) {
                       return store.member()->PromoteLearner(MemberId(id));
                     }));
}

const strata_error* strata_member_remove(strata_db* db, uint64_t id) {
  return With<Store>(db, OfMember([&](const MemberStore& store) {
                       return store.member()->RemoveMember(MemberId(id));
                     }));
}

const strata_error* strata_member_update(strata_db* db, uint64_t id,
                                         const char* peer_url) {
  const auto update = [&](const MemberStore& store) -> Status {
    if (peer_url == nullptr) return NullError("peer_url");
    return store.member()->UpdateMember(MemberId(id), peer_url);
  };
  return With<Store>(db, OfMember(update));
}

const strata_error* strata_member_move_leader(strata_db* db, uint64_t to) {
  return With<Store>(db, OfMember([&](const MemberStore& store) {
                       return store.member()->MoveLeader(MemberId(to));
                     }));
}

}  // extern "C"
}  // namespace strata::c
