#include "engine/backend.h"

#include "base/format.h"

namespace strata::engine {

std::string_view TableName(Table table) {
  switch (table) {
    case Table::kKey:
      return "key";
    case Table::kMeta:
      return "meta";
    case Table::kLease:
      return "lease";
    case Table::kAlarm:
      return "alarm";
    case Table::kCluster:
      return "cluster";
    case Table::kMembers:
      return "members";
    case Table::kMembersRemoved:
      return "members_removed";
    case Table::kAuth:
      return "auth";
    case Table::kAuthUsers:
      return "authUsers";
    case Table::kAuthRoles:
      return "authRoles";
    case Table::kTimes:
      return "strataTimes";
    case Table::kDeadlines:
      return "strataDeadlines";
    case Table::kLimits:
      return "strataLimits";
    case Table::kKept:
      return "strataKept";
  }
  CHECK(false) << "no table " << static_cast<int>(table);
  return "";
}

void Batch::Erase(Table table, std::string_view key) {
  changes_.push_back({table, true, arena_.Copy(key), {}});
}

void Batch::Append(const Batch& other) {
  for (const Change& change : other.changes_) {
    changes_.push_back({change.table, change.erase, arena_.Copy(change.key),
                        arena_.Copy(change.value)});
  }
}

// For backends that keep no free space.
StatusOr<ShrinkProgress> Backend::ShrinkStep(uint64_t /*max_bytes*/) {
  const BackendSizes sizes = Sizes();
  return ShrinkProgress{.done = true,
                        .file_bytes = sizes.file_bytes,
                        .live_bytes = sizes.in_use_bytes};
}

Status CheckBatch(const Batch& batch) {
  for (const Batch::Change& change : batch.changes()) {
    if (change.key.empty()) {
      return InvalidArgumentError(
          Format("table {}: empty key", TableName(change.table)));
    }
    if (change.key.size() > kMaxBackendKeyBytes) {
      return InvalidArgumentError(Format("table {}: key is too large: {} bytes",
                                         TableName(change.table),
                                         change.key.size()));
    }
    if (change.value.size() > kMaxBackendValueBytes) {
      return InvalidArgumentError(
          Format("table {}: value is too large: {} bytes",
                 TableName(change.table), change.value.size()));
    }
  }
  return Status::Ok();
}

Status Backend::WriteParts(const Parts& next) {
  Batch all, part;
  for (bool more = true; more; part.Clear()) {
    ASSIGN_OR_RETURN(more, next(&part));
    all.Append(part);
  }
  return Write(all);
}

StatusOr<ScrubProgress> Backend::ScrubStep(
    uint64_t /*max_bytes*/,
    const std::function<void(const std::string&)>& /*report*/) {
  return ScrubProgress{.finished = true};
}

}  // namespace strata::engine
