#include "tests/correctness/whole/workload.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "strata/transaction.h"

namespace strata::whole {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kCounterKey[] = "e/counter";

}  // namespace

Workload::Workload(const Scene& scene)
    : scene_(scene),
      run_(*scene.run),
      random_(run_.random()),
      truth_(*scene.truth),
      reader_(scene),
      keys_per_folder_(run_.AnyOf({2, 6, 30})),
      value_words_(run_.AnyOf({3, 20, 100})) {
  const std::vector<Action> all = {
      {&Workload::PutOne, 20, {}},
      {&Workload::WriteMany, 10, {}},
      {&Workload::DeleteSome, 4, {}},
      {&Workload::ReadPresent, 3, {}},
      {&Workload::CompareAndSwap, 3, Topic::kTransaction},
      {&Workload::Move, 3, Topic::kTransaction},
      {&Workload::Update, 3, Topic::kTransaction},
      {&Workload::Walk, 2, Topic::kTransaction},
      {&Workload::MeetPhantom, 1, Topic::kTransaction},
      {&Workload::PutAsGuest, 4, Topic::kUser},
      {&Workload::ChangeLease, 4, Topic::kLease},
      {&Workload::UseLock, 3, Topic::kLock},
      {&Workload::Compact, 4, Topic::kCompaction},
      {&Workload::ChangeRule, 1, Topic::kRule},
      {&Workload::Purge, 1, Topic::kPurge},
      {&Workload::Defragment, 1, Topic::kDefragmentation},
      {&Workload::ReadPast, 20, Topic::kPast},
      {&Workload::Watch, 2, Topic::kWatch},
      {&Workload::Revert, 3, Topic::kRevert},
      {&Workload::ForgetAndRevert, 1, Topic::kRevert},
      {&Workload::Undo, 2, Topic::kUndo}};
  for (Action action : all) {
    action.weight *= random_.Between(1, 3);
    if (!action.topic || run_.Has(*action.topic)) actions_.push_back(action);
  }
  scene_.site->SetOnClose([this] { DropLocks(); });
}

Workload::~Workload() {
  DropLocks();
  scene_.site->SetOnClose(nullptr);
}

void Workload::Work() {
  // Most stores get their rules before their data.
  for (uint64_t i = random_.Below(4); i > 0 && run_.Has(Topic::kRule); --i) {
    ChangeRule();
  }
  for (uint64_t steps = random_.Between(50, 400); steps > 0; --steps) {
    run_.reach().NextStep();
    scene_.site->Disturb();
    Step();
    Pause();
  }
  DropLocks();
  Follow(scene_);
  reader_.ReadAll();
  Follow(scene_);
}

void Workload::Step() {
  for (const auto& [prefix, rule] : truth_.rules()) {
    run_.Note(Topic::kRule);
    if (rule.max_bytes != 0) run_.Note(Topic::kBudget);
  }
  uint64_t total = 0;
  for (const Action& action : actions_) total += action.weight;
  uint64_t draw = random_.Below(total);
  for (const Action& action : actions_) {
    if (draw >= action.weight) {
      draw -= action.weight;
      continue;
    }
    if (action.topic) run_.Note(*action.topic);
    return (this->*action.act)();
  }
}

// Most calls follow each other before the store's background work has ended.
// The longer pauses let keys expire, and rules age.
void Workload::Pause() {
  const uint64_t draw = random_.Below(100);
  const Duration most = draw < 70   ? milliseconds(2)
                        : draw < 88 ? milliseconds(300)
                        : draw < 99 ? seconds(6)
                                    : seconds(40);
  scene_.site->Pause(run_.Between(microseconds(100), most));
}

// The prefix of the keys that AnyKey draws in one folder.
std::string Workload::AnyKeyPrefix() {
  return Text(kFolders[random_.Below(kFolders.size())], "k");
}

std::string Workload::AnyKey() {
  const std::string prefix = AnyKeyPrefix();
  return Text(prefix, random_.Below(keys_per_folder_));
}

// Most values are unique, and compress. Some are repeated, and a few are larger
// than a page.
std::string Workload::NewValue() {
  if (random_.OneIn(10)) return random_.OneIn(4) ? "" : "done";
  std::string value = Text("value", ++values_, ";");
  for (uint64_t words = random_.Below(random_.OneIn(40) ? 600 : value_words_);
       words > 0; --words) {
    value += Text(" word", random_.Below(50) * 987654321);
  }
  return value;
}

std::string Workload::AnyAuthor() {
  if (!run_.Has(Topic::kAuthor)) return "";
  run_.Note(Topic::kAuthor);
  return run_.AnyOf({"", "bob", "cy"});
}

Workload::Put Workload::AnyPut() {
  Put put = {.key = AnyKey(), .value = NewValue()};
  if (!leases_.empty() && random_.OneIn(6)) {
    put.lease = leases_[random_.Below(leases_.size())];
    run_.Note(Topic::kLease);
  }
  if (run_.Has(Topic::kTtl) && random_.OneIn(3)) {
    const auto most =
        run_.AnyOf<Duration>({seconds(2), seconds(60), std::chrono::days(3),
                              std::chrono::days(900)});
    put.ttl = std::chrono::ceil<milliseconds>(run_.Between(most / 10, most));
    run_.Note(Topic::kTtl);
  }
  return put;
}

void Workload::PutOne() {
  const Put put = AnyPut();
  Send({.what = "put " + put.key,
        .send = [&](Db* db) -> StatusOr<Done> {
          ASSIGN_OR_RETURN(const PutResult result, db->Put({.key = put.key,
                                                            .value = *put.value,
                                                            .lease = put.lease,
                                                            .ttl = put.ttl}));
          return Done{result.revision};
        },
        .effect = [&](Revision) { return Puts{put}; }});
}

void Workload::PutAsGuest() {
  const Put put = {.key = AnyKey(), .value = NewValue()};
  const bool allowed = put.key.starts_with(kGuestFolder);
  Send({.what = "put " + put.key + " as the guest",
        .send = [&](Db* db) -> StatusOr<Done> {
          ASSIGN_OR_RETURN(const PutResult result,
                           db->Put(put.key, *put.value));
          if (!allowed) run_.Fail("the guest has written ", put.key);
          return Done{result.revision};
        },
        .effect = [&](Revision) { return allowed ? Puts{put} : Puts{}; },
        .as_guest = true});
}

void Workload::DeleteSome() {
  Selection selection = {.key = AnyKey(), .is_prefix = random_.OneIn(4)};
  if (selection.is_prefix) selection.key.pop_back();
  DeleteKeys(selection);
}

void Workload::DeleteKeys(const Selection& selection) {
  const std::string end = selection.end();
  const bool by_bounds = random_.OneIn(2);
  Send({.what = Text("delete ", selection),
        .send = [&](Db* db) -> StatusOr<Done> {
          ASSIGN_OR_RETURN(
              const DeleteRangeResult result,
              by_bounds ? db->DeleteWithin({.begin = selection.key, .end = end})
              : selection.is_prefix
                  ? db->DeleteRange({.range = {selection.key, end}})
                  : db->Delete(selection.key));
          return Done{result.revision, result.deleted > 0};
        },
        .effect =
            [&](Revision) {
              Puts deletes;
              for (const auto& [name, key] : truth_.keys()) {
                if (selection.Contains(name)) deletes.push_back({.key = name});
              }
              return deletes;
            }});
}

// The keys are in random order, and only some have a TTL.
void Workload::WriteMany() {
  Puts puts;
  for (uint64_t left = random_.Between(2, 16); left > 0; --left) {
    Put put = random_.OneIn(6) ? Put{.key = AnyKey()} : AnyPut();
    if (std::ranges::count(puts, put.key, &Put::key) > 0) continue;
    puts.push_back(std::move(put));
  }
  WriteAll(puts);
}

void Workload::WriteAll(const Puts& puts) {
  WriteBatch batch;
  for (const Put& put : puts) {
    if (!put.value) {
      batch.Delete(put.key);
    } else if (put.ttl) {
      batch.Put(put.key, *put.value, *put.ttl, put.lease);
    } else {
      batch.Put(put.key, *put.value, put.lease);
    }
  }
  Send({.what = Text("write a batch of ", puts.size()),
        .send = [&](Db* db) -> StatusOr<Done> {
          ASSIGN_OR_RETURN(const WriteResult result, db->Write(batch));
          return Done{result.revision, !result.unchanged};
        },
        .effect = [&](Revision) { return puts; },
        .operations = puts.size()});
}

void Workload::CompareAndSwap() {
  const Put put = AnyPut();
  const auto revision_of = [&](Revision at) {
    const Version* const version = truth_.At(put.key, at);
    return version == nullptr ? Revision() : version->revision;
  };
  const Revision expected =
      revision_of(truth_.revision() - (random_.OneIn(3) ? 20 : 0));
  TxnRequest txn;
  txn.compare.push_back({.range = {.key = put.key},
                         .target = CompareTarget::kMod,
                         .number = expected.value()});
  txn.success.emplace_back(PutRequest{
      .key = put.key, .value = *put.value, .lease = put.lease, .ttl = put.ttl});
  Send({.what = Text("swap ", put.key, " if it is from ", expected),
        .send = [&](Db* db) -> StatusOr<Done> {
          ASSIGN_OR_RETURN(const TxnResult result, db->Txn(txn));
          return Done{result.revision, result.succeeded};
        },
        .effect =
            [&](Revision at) {
              return revision_of(at) == expected ? Puts{put} : Puts{};
            }});
}

// A transaction that reads a key, and moves its value to another. A site that
// has no exclusive transactions must refuse one, and not call its function.
void Workload::Move() {
  const std::string from = AnyKey();
  const std::string to = AnyKey();
  if (from == to) return;
  bool found = false;
  bool exclusive = random_.OneIn(3);
  int calls = 0;
  const auto body = [&](Transaction& txn) -> Status {
    if (++calls > 1 && exclusive) run_.Fail("an exclusive move is repeated");
    ASSIGN_OR_RETURN(const auto record, txn.Get(from));
    found = record.has_value();
    if (found) txn.Put(to, (*record)->value);
    if (found) txn.Delete(from);
    return Status::Ok();
  };
  if (exclusive && !scene_.site->has_exclusive_transactions()) {
    const Status refusal =
        Transact(scene_.site->db(), body, {.exclusive = true}).status();
    if (refusal.code() != Code::kUnimplemented || calls > 0) {
      run_.Fail("an exclusive move is not refused: ", refusal);
    }
    exclusive = false;
  }
  Send(
      {.what = Text("move ", from, " to ", to, exclusive ? " exclusively" : ""),
       .send = [&](Db* db) -> StatusOr<Done> {
         ASSIGN_OR_RETURN(const Revision revision,
                          Transact(db, body, {.exclusive = exclusive}));
         return Done{revision, found};
       },
       .effect =
           [&](Revision at) {
             const Version* const moved = truth_.At(from, at);
             if (moved == nullptr) return Puts{};
             return Puts{{.key = to, .value = moved->value}, {.key = from}};
           },
       .operations = 2});
}

// Calls Db::Update or Db::Increment. Both must keep the key's lease and its
// deadline.
void Workload::Update() {
  const bool counts = random_.OneIn(3);
  const std::string key = counts ? kCounterKey : AnyKey();
  const auto edit = [counts](std::optional<std::string_view> now) {
    if (!counts) return std::string(now.value_or("new")) + "+";
    return std::to_string(std::stoll(std::string(now.value_or("0"))) + 1);
  };
  Send({.what = "update " + key,
        .send = [&](Db* db) -> StatusOr<Done> {
          if (!counts) {
            ASSIGN_OR_RETURN(const Revision revision, db->Update(key, edit));
            return Done{revision};
          }
          RETURN_IF_ERROR(db->Increment(key).status());
          return Done{};
        },
        .effect =
            [&](Revision at) {
              const Version* const old = truth_.At(key, at);
              if (old == nullptr) return Puts{{key, edit(std::nullopt)}};
              return Puts{{.key = key,
                           .value = edit(old->value),
                           .lease = old->lease,
                           .keeps_deadline = true}};
            }});
}

void Workload::Send(const Request& request) {
  Site& site = *scene_.site;
  Intent intent = {.by = AnyAuthor(),
                   .user = request.as_guest ? Text(kGuestName) : site.user(),
                   .began = run_.Now()};
  run_.Trace(request.what);
  const StatusOr<Done> done = request.send(
      (request.as_guest ? site.guest() : site.db())->By(intent.by).get());
  const bool is_unknown = !done.ok() && scene_.Excuses(done.status());
  if (is_unknown) site.Settle();
  if (is_unknown || (done.ok() && done->wrote)) {
    intent.explains = [&](const Commit& commit) {
      return IsCommitOf(request.effect(commit.revision - 1), commit,
                        intent.began);
    };
    if (done.ok()) intent.revision = done->revision;
  }
  const bool is_stored = !Follow(scene_, intent).empty();
  if (is_unknown) return;
  if (!done.ok()) return CheckWriteRefusal(done.status(), request);
  if (request.operations > site.limits().operations) {
    run_.Fail("a write of ", request.operations, " operations is accepted");
  }
  const auto has_effect = [&](const Put& put) {
    return put.value || truth_.At(put.key, done->revision) != nullptr;
  };
  if (done->wrote
          ? !is_stored
          : std::ranges::any_of(request.effect(done->revision), has_effect)) {
    run_.Fail("the write has succeeded without its effect");
  }
}

bool Workload::IsCommitOf(std::span<const Put> puts, const Commit& commit,
                          Timestamp began) const {
  std::map<std::string_view, const Version*> by_key;
  for (const Version& change : commit.changes) by_key[change.key] = &change;
  size_t changes = 0;
  for (const Put& put : puts) {
    if (!put.value && truth_.Current(put.key) == nullptr) continue;
    const auto change = by_key.find(put.key);
    if (change == by_key.end() || !IsVersionOf(put, *change->second, began)) {
      return false;
    }
    ++changes;
  }
  return changes > 0 && changes == commit.changes.size();
}

bool Workload::IsVersionOf(const Put& put, const Version& version,
                           Timestamp began) const {
  if (!put.value || version.deleted) return !put.value && version.deleted;
  if (version.value != *put.value || version.lease != put.lease) return false;
  if (put.lease != LeaseId() && truth_.LeaseHasEnded(put.lease)) return false;
  if (put.keeps_deadline) {
    return version.deadline == truth_.Current(put.key)->deadline;
  }
  if (!put.ttl || !version.deadline) return !put.ttl && !version.deadline;
  // A member may read its clock for the deadline some time before it proposes.
  const Timestamp put_at = *version.deadline - *put.ttl;
  return put_at >= truth_.EarliestClock(began) - kClockSlack &&
         put_at <= truth_.LatestClock(run_.Now()) + kClockSlack;
}

// Returns whether the limit on the number of keys may explain the error. A
// member checks that limit against the keys that it has applied, which may be
// out of date.
bool Workload::MayBeOverLimit(const Status& error) const {
  const auto written = std::ranges::count_if(
      truth_.keys(),
      [](const auto& key) { return key.first.starts_with(kLimitedFolder); });
  const uint64_t limit = scene_.site->limits().keys;
  constexpr uint64_t kKeysOfOneWrite = 16;
  return error.reason() == Reason::kNoSpace && limit != 0 &&
         written + kKeysOfOneWrite > limit;
}

void Workload::CheckWriteRefusal(const Status& error, const Request& request) {
  run_.Trace("  refused: ", error);
  const Puts puts = request.effect(truth_.revision());
  const auto any = [&](const auto& test) {
    return std::ranges::any_of(puts, test);
  };
  if (error.reason() == Reason::kLeaseNotFound && any([&](const Put& put) {
        return put.lease != LeaseId() && truth_.LeaseMayHaveEnded(put.lease);
      })) {
    return;
  }
  if (error.reason() == Reason::kPermissionDenied && request.as_guest &&
      puts.empty()) {
    return;
  }
  const bool is_too_long =
      error.reason() == Reason::kTooManyOps &&
      request.operations > scene_.site->limits().operations;
  const bool is_limited = MayBeOverLimit(error) && any([](const Put& put) {
                            return put.key.starts_with(kLimitedFolder);
                          });
  if (!is_too_long && !is_limited) {
    run_.Fail("nothing explains that the write is refused: ", error);
  }
  run_.Note(Topic::kLimit);
}

}  // namespace strata::whole
