// The workload's transactions that iterate.

#include <algorithm>
#include <map>
#include <utility>

#include "strata/transaction.h"
#include "tests/correctness/whole/workload.h"

namespace strata::whole {
namespace {

// A walk writes what it has seen to this key.
constexpr char kSeenKey[] = "e/seen";

std::string Sighting(std::string_view key, std::string_view value) {
  return Text(key, "=", value.size(), " ");
}

}  // namespace

// A transaction moves an iterator in both directions, and writes after each
// move. It stores what it has seen, so its commit is explained only if the same
// walk over the model sees the same. Its reads fit in the smallest limit.
void Workload::Walk() {
  const std::string prefix = AnyKeyPrefix();
  std::vector<Stride> strides;
  for (int i = 0; i < 3; ++i) {
    Put put = {.key = Text(prefix, random_.Below(keys_per_folder_))};
    if (random_.OneIn(2)) put.value = NewValue();
    strides.push_back({.reverse = random_.OneIn(2), .put = std::move(put)});
  }
  const auto body = [&](Transaction& txn) -> Status {
    Iterator it = txn.NewIterator({.prefix = prefix});
    std::string seen;
    for (const auto& [reverse, put] : strides) {
      if (seen.empty()) {
        reverse ? it.SeekToLast() : it.SeekToFirst();
      } else {
        reverse ? it.Prev() : it.Next();
      }
      if (!it.Valid()) break;
      seen += Sighting(it.key(), it.value());
      put.value ? txn.Put(put.key, *put.value) : txn.Delete(put.key);
    }
    txn.Put(kSeenKey, seen);
    return it.status();
  };
  Send({.what = "walk over " + prefix,
        .send = [&](Db* db) -> StatusOr<Done> {
          ASSIGN_OR_RETURN(const Revision revision, Transact(db, body));
          return Done{revision};
        },
        .effect = [&](Revision at) { return WalkModel(prefix, strides, at); }});
}

Workload::Puts Workload::WalkModel(const std::string& prefix,
                                   const std::vector<Stride>& strides,
                                   Revision revision) const {
  std::map<std::string, std::string> state;
  for (const auto& [name, key] : truth_.keys()) {
    const Version* const version = key.At(revision);
    if (version != nullptr && name.starts_with(prefix)) {
      state[name] = version->value;
    }
  }
  Puts puts;
  std::string seen;
  std::string position = strides[0].reverse ? prefix + "\xff" : "";
  for (const auto& [reverse, put] : strides) {
    auto at =
        reverse ? state.lower_bound(position) : state.upper_bound(position);
    if (at == (reverse ? state.begin() : state.end())) break;
    if (reverse) --at;
    position = at->first;
    seen += Sighting(at->first, at->second);
    state.erase(put.key);
    if (put.value) state[put.key] = *put.value;
    std::erase_if(puts, [&](const Put& old) { return old.key == put.key; });
    puts.push_back(put);
  }
  puts.push_back({.key = kSeenKey, .value = seen});
  return puts;
}

// Another write inserts or deletes a key in the part that a transaction's
// iterator has passed. Only that write may be committed.
void Workload::MeetPhantom() {
  const std::string prefix = AnyKeyPrefix();
  const bool reverse = random_.OneIn(2);
  const bool deletes = random_.OneIn(2);
  // These two keys come before and after all that AnyKey draws.
  Put phantom = {.key = prefix + (reverse ? "~" : "!"), .value = NewValue()};
  const auto send = [&](Db* db) -> StatusOr<Done> {
    ASSIGN_OR_RETURN(const auto txn, Transaction::Begin(db));
    Iterator it = txn->NewIterator({.prefix = prefix});
    reverse ? it.SeekToLast() : it.SeekToFirst();
    RETURN_IF_ERROR(it.status());
    WriteBatch batch;
    if (deletes && it.Valid()) phantom = {.key = std::string(it.key())};
    phantom.value ? batch.Put(phantom.key, *phantom.value)
                  : batch.Delete(phantom.key);
    ASSIGN_OR_RETURN(const WriteResult result, db->Write(batch));
    txn->Put(kSeenKey, "no phantom");
    const auto outcome = txn->Commit(Duration::zero());
    if (outcome.ok() &&
        outcome->kind == Transaction::Outcome::Kind::kCommitted) {
      run_.Fail("a transaction has overlooked the phantom ", phantom.key);
    }
    return Done{result.revision, !result.unchanged};
  };
  Send({.what = "write a phantom in " + prefix,
        .send = send,
        .effect = [&](Revision) { return Puts{phantom}; }});
}

}  // namespace strata::whole
