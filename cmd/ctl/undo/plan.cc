#include "cmd/ctl/undo/plan.h"

#include <string_view>

#include "base/bytes.h"
#include "base/format.h"
#include "base/wire.h"

namespace strata::ctl::undo {
namespace {

constexpr std::string_view kPlanMagic = "strata undo 1\n";
// The checkpoint is rewritten in place, within one sector.
constexpr uint64_t kHeaderOffset = 512;
constexpr size_t kCheckpointNumbers = 8;

enum HeaderField : uint32_t {
  kClusterIdField = 1,
  kTargetField = 2,
  kRevisionField = 3,
  kOriginField = 4,
  kArgumentsField = 5,
  kAnyKeyField = 6,
  kTemporaryField = 7,
  kWarningField = 8,
  kFingerprintField = 9,
  kHasGapField = 10,
  kByField = 11,
  kSparesLocksField = 12,
  kKeepNewField = 13,
  kRangeBeginField = 14,
  kRangeEndField = 15,  // follows its beginning
  kMustBeAtomicField = 16,
  kIntentRootField = 17,
  kLeavesObjectsField = 18,
  kOnlyDeletedField = 19,
  kMarksObjectsField = 20,
};

std::string EncodeHeader(const PlanHeader& header) {
  std::string bytes;
  wire::AppendUint(&bytes, kClusterIdField, header.cluster_id);
  wire::AppendInt(&bytes, kTargetField, header.target);
  wire::AppendInt(&bytes, kRevisionField, header.revision);
  wire::AppendBytes(&bytes, kOriginField, header.origin);
  wire::AppendBytes(&bytes, kArgumentsField, header.arguments);
  wire::AppendBytes(&bytes, kAnyKeyField, header.any_key);
  wire::AppendUint(&bytes, kTemporaryField, header.temporary ? 1 : 0);
  for (const std::string& warning : header.warnings) {
    wire::AppendBytes(&bytes, kWarningField, warning);
  }
  wire::AppendBytes(&bytes, kFingerprintField, header.fingerprint);
  if (header.has_gap) wire::AppendUint(&bytes, kHasGapField, 1);
  wire::AppendNonEmpty(&bytes, kByField, header.by);
  wire::AppendNonEmpty(&bytes, kIntentRootField, header.intent_root);
  if (header.leaves_objects) wire::AppendUint(&bytes, kLeavesObjectsField, 1);
  if (header.only_deleted) wire::AppendUint(&bytes, kOnlyDeletedField, 1);
  if (header.spares_locks) wire::AppendUint(&bytes, kSparesLocksField, 1);
  if (header.marks_objects) wire::AppendUint(&bytes, kMarksObjectsField, 1);
  if (header.must_be_atomic) wire::AppendUint(&bytes, kMustBeAtomicField, 1);
  if (header.keep_new) wire::AppendUint(&bytes, kKeepNewField, 1);
  for (const KeyBounds& keys : header.ranges) {
    wire::AppendBytes(&bytes, kRangeBeginField, keys.begin);
    wire::AppendBytes(&bytes, kRangeEndField, keys.end);
  }
  return bytes;
}

PlanHeader DecodeHeader(std::string_view bytes) {
  PlanHeader header;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    const auto number = static_cast<int64_t>(field.varint);
    if (field.number == kClusterIdField) header.cluster_id = field.varint;
    if (field.number == kTargetField) header.target = number;
    if (field.number == kRevisionField) header.revision = number;
    if (field.number == kOriginField) header.origin = field.bytes;
    if (field.number == kArgumentsField) header.arguments = field.bytes;
    if (field.number == kAnyKeyField) header.any_key = field.bytes;
    if (field.number == kTemporaryField) header.temporary = number != 0;
    if (field.number == kFingerprintField) header.fingerprint = field.bytes;
    if (field.number == kHasGapField) header.has_gap = number != 0;
    if (field.number == kIntentRootField) header.intent_root = field.bytes;
    if (field.number == kLeavesObjectsField)
      header.leaves_objects = number != 0;
    if (field.number == kOnlyDeletedField) header.only_deleted = number != 0;
    if (field.number == kByField) header.by = field.bytes;
    if (field.number == kSparesLocksField) header.spares_locks = number != 0;
    if (field.number == kMarksObjectsField) header.marks_objects = number != 0;
    if (field.number == kKeepNewField) header.keep_new = number != 0;
    if (field.number == kMustBeAtomicField) header.must_be_atomic = number != 0;
    if (field.number == kRangeBeginField)
      header.ranges.push_back({std::string(field.bytes)});
    if (field.number == kRangeEndField && !header.ranges.empty())
      header.ranges.back().end = field.bytes;
    if (field.number == kWarningField)
      header.warnings.emplace_back(field.bytes);
  }
  return header;
}

}  // namespace

StatusOr<std::unique_ptr<Plan>> Plan::Create(
    Env* env, const std::string& path, PlanHeader header,
    const std::function<Status(ChangeWriter*)>& fill) {
  ASSIGN_OR_RETURN(auto file, env->Open(path, OpenMode::kCreateNew));
  std::unique_ptr<Plan> plan(new Plan(std::move(file)));
  plan->header_ = std::move(header);
  Status status = plan->Write(fill);
  if (status.ok()) status = env->SyncDir(DirName(path));
  if (status.ok()) return plan;
  env->Remove(path).IgnoreError();
  return status;
}

Status Plan::Write(const std::function<Status(ChangeWriter*)>& fill) {
  RETURN_IF_ERROR(file_->Lock());
  ChangeWriter writer(file_.get(), kHeaderOffset);
  RETURN_IF_ERROR(writer.AddRecord(EncodeHeader(header_)));
  begin_ = writer.end();
  const Checkpoint start = {.next = begin_, .known_revision = header_.revision};
  RETURN_IF_ERROR(fill(&writer));
  RETURN_IF_ERROR(writer.Flush());
  end_ = writer.end();
  // The magic comes last, so an incomplete file is not mistaken for a plan.
  RETURN_IF_ERROR(file_->WriteAt(0, kPlanMagic));
  return Save(start);
}

StatusOr<std::unique_ptr<Plan>> Plan::Open(Env* env, const std::string& path) {
  ASSIGN_OR_RETURN(auto file, env->Open(path, OpenMode::kReadWrite));
  RETURN_IF_ERROR(file->Lock());
  std::unique_ptr<Plan> plan(new Plan(std::move(file)));
  RETURN_IF_ERROR(plan->Read());
  return plan;
}

Status Plan::Read() {
  ASSIGN_OR_RETURN(const uint64_t size, file_->Size());
  std::string magic(kPlanMagic.size(), '\0');
  if (size > kHeaderOffset) {
    RETURN_IF_ERROR(file_->ReadAt(0, magic.size(), magic.data()));
  }
  if (magic != kPlanMagic) {
    return InvalidArgumentError(
        Format("{} is not a complete undo plan", path()));
  }
  ChangeReader first_sector(file_.get(), kPlanMagic.size(), kHeaderOffset);
  ASSIGN_OR_RETURN(const std::string_view bytes, first_sector.NextRecord());
  if (bytes.size() != 8 * kCheckpointNumbers) {
    return DataLossError(Format("{}: the checkpoint at offset {} is damaged",
                                path(), kPlanMagic.size()));
  }
  const auto number = [&](size_t i) { return LoadLittle64(&bytes[8 * i]); };
  end_ = number(0);
  checkpoint_ = {.next = number(1),
                 .undo_revision = static_cast<int64_t>(number(2)),
                 .known_revision = static_cast<int64_t>(number(3)),
                 .written = number(4),
                 .conflicts = number(5),
                 .too_large = number(6),
                 .expired = number(7)};
  if (size < end_) {
    return DataLossError(Format("{} is truncated at offset {}", path(), size));
  }
  ChangeReader rest(file_.get(), kHeaderOffset, end_);
  ASSIGN_OR_RETURN(const std::string_view header, rest.NextRecord());
  header_ = DecodeHeader(header);
  begin_ = rest.offset();
  return Status::Ok();
}

Status Plan::MoveTo(Env* env, const std::string& path) {
  RETURN_IF_ERROR(env->Rename(path_, path));
  path_ = path;
  return env->SyncDir(DirName(path));
}

Status Plan::Save(const Checkpoint& checkpoint) {
  std::string bytes;
  for (const uint64_t number :
       {end_, checkpoint.next, static_cast<uint64_t>(checkpoint.undo_revision),
        static_cast<uint64_t>(checkpoint.known_revision), checkpoint.written,
        checkpoint.conflicts, checkpoint.too_large, checkpoint.expired}) {
    AppendLittle64(&bytes, number);
  }
  ChangeWriter writer(file_.get(), kPlanMagic.size());
  RETURN_IF_ERROR(writer.AddRecord(bytes));
  RETURN_IF_ERROR(writer.Flush());
  RETURN_IF_ERROR(file_->Sync());
  checkpoint_ = checkpoint;
  return Status::Ok();
}

}  // namespace strata::ctl::undo
