#include "bench/history/peer_versions.h"

#include <map>
#include <vector>

#include "base/bytes.h"

namespace strata::bench {
namespace {

// The inverse of IndexedVersions::Numbered.
int64_t TrailingNumber(std::string_view row) {
  return static_cast<int64_t>(~LoadBig64(&row[row.size() - sizeof(int64_t)]));
}

}  // namespace

StatusOr<int64_t> PeerVersions::Undo(std::string_view folder, int64_t to,
                                     KeyVersion stamp) {
  std::map<std::string, std::string> plan;
  const auto add_past = [&](auto key, auto value, auto) {
    plan.emplace(key, value);
  };
  const auto compare_present = [&](auto key, auto value, auto) {
    const auto past = plan.try_emplace(std::string(key)).first;
    if (past->second == value) plan.erase(past);
  };
  RETURN_IF_ERROR(Scan({.prefix = folder, .at = to}, add_past));
  RETURN_IF_ERROR(Scan({.prefix = folder}, compare_present));
  std::vector<KeyVersion> changes;
  changes.reserve(plan.size());
  for (const auto& [key, value] : plan)
    changes.push_back(
        {key, value, stamp.author, stamp.revision++, stamp.micros});
  RETURN_IF_ERROR(Write(changes));
  return std::ssize(changes);
}

Status PeerVersions::GetAtTime(std::string_view key, int64_t micros,
                               const RowSink& sink) {
  ASSIGN_OR_RETURN(const int64_t at, RevisionAt(micros));
  return Get(key, at, sink);
}

Status PeerVersions::Diff(int64_t from, int64_t to, const RowSink& sink) {
  ASSIGN_OR_RETURN(const auto keys, ChangedKeys(from, to));
  const auto into = [](std::string* copy) {
    copy->clear();
    return [copy](auto, std::string_view value, auto) { *copy = value; };
  };
  std::string before, after;
  for (const std::string& key : keys) {
    RETURN_IF_ERROR(Get(key, from, into(&before)));
    RETURN_IF_ERROR(Get(key, to, into(&after)));
    if (before == after) continue;
    sink(key, before, {});
    sink(key, after, {});
  }
  return Status::Ok();
}

std::string IndexedVersions::Numbered(std::string_view prefix, int64_t number) {
  std::string row(prefix);
  AppendBig64(&row, ~static_cast<uint64_t>(number));
  return row;
}

IndexedVersions::IndexRows IndexedVersions::IndexRowsOf(
    const KeyVersion& change) {
  const std::string key(change.key);
  return {{{Numbered(key.substr(0, kFolderBytes), change.revision), key},
           {Numbered(change.author, change.revision), key},
           {Numbered("r", change.revision), key},
           {Numbered("t", change.micros), Numbered("", change.revision)}}};
}

std::string IndexedVersions::Encode(const KeyVersion& change) {
  std::string encoded = Numbered("", change.micros);
  encoded.append(change.author).append(change.value);
  return encoded;
}

Status IndexedVersions::Get(std::string_view key, int64_t at,
                            const RowSink& sink) {
  ASSIGN_OR_RETURN(const std::string_view found, Find(key, at));
  if (!found.empty() && !ValueIn(found).empty()) sink(key, ValueIn(found), {});
  return Status::Ok();
}

Status IndexedVersions::Changes(const ChangeQuery& query, const RowSink& sink) {
  if (query.index == ChangeQuery::kKey) return ChangesOfKey(query, sink);
  int64_t left = query.limit;
  StatusOr<std::string_view> found = std::string_view();
  const std::string_view index = query.unindexed ? "r" : query.name;
  const auto visit = [&](std::string_view row, std::string_view key) {
    if (!row.starts_with(index)) return false;
    if (query.unindexed && !key.starts_with(query.name)) return true;
    found = Find(key, TrailingNumber(row));
    if (!found.ok() || found->empty()) return false;
    sink(key, ValueIn(*found), AuthorIn(*found));
    return --left > 0;
  };
  RETURN_IF_ERROR(WalkIndex(Numbered(index, query.until), visit));
  return found.status();
}

StatusOr<int64_t> IndexedVersions::RevisionAt(int64_t micros) {
  int64_t revision = 0;
  RETURN_IF_ERROR(WalkIndex(Numbered("t", micros), [&](auto row, auto value) {
    if (row.starts_with('t')) revision = TrailingNumber(value);
    return false;
  }));
  return revision;
}

StatusOr<std::set<std::string>> IndexedVersions::ChangedKeys(int64_t from,
                                                             int64_t to) {
  std::set<std::string> keys;
  RETURN_IF_ERROR(WalkIndex(Numbered("r", to), [&](auto row, auto key) {
    if (!row.starts_with('r') || TrailingNumber(row) <= from) return false;
    keys.emplace(key);
    return true;
  }));
  return keys;
}

}  // namespace strata::bench
