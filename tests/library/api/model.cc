#include "tests/library/api/model.h"

#include <algorithm>
#include <utility>

namespace strata::api_test {

Model::Model(Revision revision) : oldest_(revision) {
  states_[revision] = std::make_shared<State>();
}

Code Model::Check(Revision at) const {
  const bool ok = at == Revision() || (at >= oldest_ && at <= revision());
  return ok ? Code::kOk : Code::kOutOfRange;
}

const Model::Keys& Model::At(Revision at) const {
  return states_.at(at == Revision() ? revision() : at)->keys;
}

std::optional<Duration> Model::TtlAt(std::string_view key, Revision at) const {
  const auto record = At(at).find(key);
  if (record == At(at).end()) return std::nullopt;
  return states_.at(record->second->mod_revision)->ttls.at(record->first);
}

std::vector<WatchedChange> Model::Changes(Revision after,
                                          Revision until) const {
  std::vector<WatchedChange> changes;
  for (Revision at = after + 1; at <= until; ++at) {
    for (const WatchedChange& change : states_.at(at)->changes) {
      changes.push_back(change);
    }
  }
  return changes;
}

std::vector<WatchedChange> Model::History(std::string_view key,
                                          Revision at) const {
  std::vector<WatchedChange> history;
  if (const auto first = At(oldest_).find(key);
      first != At(oldest_).end() && first->second->mod_revision <= at) {
    history.push_back({false, first->second, {}});
  }
  for (const WatchedChange& change : Changes(oldest_, at)) {
    if (change.kv->key != key) continue;
    history.push_back({change.is_delete, change.kv, {}});
  }
  std::reverse(history.begin(), history.end());
  return history;
}

Code Model::Write(const std::vector<WriteBatch::Operation>& operations,
                  const std::set<std::string>& all_keys) {
  State next{.keys = At()};
  for (auto op = operations.begin(); op != operations.end(); ++op) {
    for (const std::string& key : all_keys) {
      const auto affects = [&](const WriteBatch::Operation& each) {
        return KeyRange{each.key, each.end}.Contains(key);
      };
      if (!affects(*op) || std::any_of(op + 1, operations.end(), affects)) {
        continue;
      }
      if (op->kind != WriteBatch::Kind::kPut) {
        Delete(key, &next);
      } else if (op->lease == LeaseId() || leases_.contains(op->lease)) {
        Put(*op, &next);
      } else {
        return Code::kNotFound;
      }
    }
  }
  Commit(std::move(next));
  return Code::kOk;
}

Code Model::Grant(LeaseId id) {
  return leases_.insert(id).second ? Code::kOk : Code::kFailedPrecondition;
}

Code Model::Revoke(LeaseId id) {
  if (leases_.erase(id) == 0) return Code::kNotFound;
  State next{.keys = At()};
  for (const auto& [key, record] : At()) {
    if (record->lease == id) Delete(key, &next);
  }
  Commit(std::move(next));
  return Code::kOk;
}

Code Model::Compact(Revision at) {
  if (at <= oldest_ || at > revision()) return Code::kOutOfRange;
  oldest_ = at;
  return Code::kOk;
}

void Model::Put(const WriteBatch::Operation& put, State* next) const {
  std::optional<Record> prev;
  if (const auto old = next->keys.find(put.key); old != next->keys.end()) {
    prev = old->second;
  }
  const Revision now = revision() + 1;
  const Record record =
      Record::Copy({.key = put.key,
                    .create_revision = prev ? (*prev)->create_revision : now,
                    .mod_revision = now,
                    .version = prev ? (*prev)->version + 1 : 1,
                    .value = put.value,
                    .lease = put.lease});
  next->keys.insert_or_assign(std::string(put.key), record);
  next->ttls[std::string(put.key)] = put.ttl;
  next->changes.push_back({false, record, prev});
}

void Model::Delete(const std::string& key, State* next) const {
  const auto old = next->keys.find(key);
  if (old == next->keys.end()) return;
  next->changes.push_back(
      {true, Record::Copy({.key = key, .mod_revision = revision() + 1}),
       old->second});
  next->keys.erase(old);
}

void Model::Commit(State next) {
  if (next.changes.empty()) return;
  states_.emplace(revision() + 1, std::make_shared<State>(std::move(next)));
}

}  // namespace strata::api_test
