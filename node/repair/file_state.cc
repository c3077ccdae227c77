#include "node/repair/file_state.h"

#include <algorithm>
#include <utility>

#include "engine/btree/zstd/catalog.h"
#include "engine/key_value.h"
#include "engine/meta.h"

namespace strata::node::repair {
namespace {

void ReadMetaRow(const btree::Item& row, FileState* state) {
  engine::ChangeId id;
  bool tombstone = false;
  if (row.key == engine::meta::kConsistentIndex &&
      row.value.size() == sizeof(uint64_t)) {
    state->applied = LogIndex(LoadBig64(row.value.data()));
  } else if (row.key == engine::meta::kIndexFile) {
    state->index_manifest = row.value;
  } else if ((row.key == engine::meta::kScheduledCompact ||
              row.key == engine::meta::kFinishedCompact) &&
             engine::ParseRevisionKey(row.value, &id, &tombstone)) {
    state->compacted = std::max(state->compacted, id.main);
  }
}

}  // namespace

std::optional<engine::Table> TableNamed(std::string_view name) {
  for (int i = 0; i < engine::kTableCount; ++i) {
    if (engine::TableName(static_cast<engine::Table>(i)) == name)
      return static_cast<engine::Table>(i);
  }
  return std::nullopt;
}

StatusOr<FileState> FileState::Read(const DamagedFile& file,
                                    const btree::PageRef& root, Origin origin,
                                    std::string_view last_bucket) {
  FileState state = {.origin = origin};
  const auto add_bucket = [&](const btree::Item& item) -> Status {
    if (item.flags != btree::kBucketFlag)
      return file.source().Damaged(root.id, "not a root page");
    ASSIGN_OR_RETURN(const btree::Bucket bucket,
                     btree::ParseBucket(file.source(), root.id, item));
    state.has_links &= bucket.root == 0 || bucket.link != 0;
    state.buckets.emplace(item.key, bucket);
    return Status::Ok();
  };
  RETURN_IF_ERROR(file.Read(root).status());
  ASSIGN_OR_RETURN(auto names,
                   file.Walk(btree::Bucket::AtRoot(root.id, root.link),
                             "checking", add_bucket));
  const btree::Bucket meta =
      state.BucketOf(engine::TableName(engine::Table::kMeta));
  ASSIGN_OR_RETURN(const auto rows,
                   file.Walk(meta, "checking", [&](const btree::Item& row) {
                     ReadMetaRow(row, &state);
                     return Status::Ok();
                   }));
  if (!meta.exists || !rows.gaps.empty()) {
    return file.source().Damaged(root.id, "leads to no intact meta table");
  }
  if (const std::string& last = state.buckets.rbegin()->first;
      origin == Origin::kSearch && last < last_bucket) {
    names.gaps.push_back({.low = last + '\0'});
  }
  for (int i = 0; i < engine::kTableCount; ++i) {
    if (IsInGap(names.gaps, engine::TableName(static_cast<engine::Table>(i))))
      state.gaps[i].emplace_back();
  }
  state.lacks_dictionaries = IsInGap(names.gaps, btree::kDictionaryBucket);
  state.pages = 2 + names.pages;
  state.faults = std::move(names.faults);
  return state;
}

FileState FileState::Unknown() {
  FileState state = {.origin = Origin::kSearch, .lacks_dictionaries = true};
  state.gaps.fill({Gap()});
  return state;
}

Status FileState::Check(const DamagedFile& file) {
  for (const auto& [name, bucket] : buckets) {
    ASSIGN_OR_RETURN(auto walked, file.Walk(bucket, "checking", nullptr));
    pages += walked.pages;
    faults.insert(faults.end(), walked.faults.begin(), walked.faults.end());
    if (const std::optional<engine::Table> table = TableNamed(name)) {
      gaps[static_cast<int>(*table)] = std::move(walked.gaps);
    } else if (name == btree::kDictionaryBucket) {
      lacks_dictionaries = !walked.gaps.empty();
    }
  }
  return Status::Ok();
}

btree::Bucket FileState::BucketOf(std::string_view name) const {
  const auto found = buckets.find(name);
  return found == buckets.end() ? btree::Bucket() : found->second;
}

size_t FileState::CountGaps() const {
  size_t count = 0;
  for (const std::vector<Gap>& table : gaps) count += table.size();
  return count;
}

}  // namespace strata::node::repair
