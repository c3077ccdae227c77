#include "node/cluster/rejoin/record.h"

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "node/cluster/rejoin/fields.h"
#include "node/common/layout.h"

namespace strata::node::rejoin {
namespace {

constexpr uint64_t kMaxRecordBytes = 1 << 20;

template <typename Visitor, typename T>
void RecordFields(Visitor& field, T* record) {
  field("nonce", &record->nonce);
  field("founders", &record->founders);
  field("initialCluster", &record->initial_cluster);
  field("peers", &record->peers);
  field("ownURLs", &record->own_urls);
  field("learner", &record->learner);
  field("damage", &record->damage);
  field("agreed", &record->agreed);
  field("forgetful", &record->forgetful);
  field("superseded", &record->superseded);
  field("diverged", &record->diverged);
  AdmissionFields(field, &record->admission);
  field("setAside", &record->set_aside);
  field("walDir", &record->wal_dir);
  field("recoveredLog", &record->recovered_log);
}

template <typename Visitor, typename T>
void OrdersFields(Visitor& field, T* orders) {
  field("forceFlagUsed", &orders->force_flag_used);
  field("recoveryIDs", &orders->recovery_ids);
  field("invited", &orders->invited);
}

std::string WithChecksum(const std::string& json) {
  return json + "\n" + HexId(crc32c::Value(json)) + "\n";
}

}  // namespace

Status RecordFile::Load(Logger* logger) {
  record_ = {};
  const StatusOr<std::string> text = ReadFile(env_, path_, kMaxRecordBytes);
  if (text.status().code() == Code::kNotFound) return Status::Ok();
  RETURN_IF_ERROR(text.status());
  const std::string json = text->substr(0, text->find('\n'));
  if (*text != WithChecksum(json)) {
    logger->Warn("ignoring a rejoin record with a wrong checksum",
                 {{"path", path_}});
    return Status::Ok();
  }
  FieldReader reader(json);
  Record record;
  uint64_t phase = UINT64_MAX;
  reader("phase", &phase);
  RecordFields(reader, &record);
  if (!reader.ok() || phase > static_cast<uint64_t>(Record::Phase::kStarted)) {
    return FailedPreconditionError(Format(
        "{} was written by a newer release; start with that release", path_));
  }
  record.phase = static_cast<Record::Phase>(phase);
  record_ = std::move(record);
  return Status::Ok();
}

Status RecordFile::Save(const Record& record) {
  FieldWriter writer;
  const auto phase = static_cast<uint64_t>(record.phase);
  writer("phase", &phase);
  RecordFields(writer, &record);
  RETURN_IF_ERROR(env_->MakeDirs(DirName(path_)));
  RETURN_IF_ERROR(
      WriteFileAtomically(env_, path_, WithChecksum(writer.Text())));
  record_ = record;
  return Status::Ok();
}

StatusOr<Orders> ReadOrders(Env* env, const std::string& data_dir) {
  const std::string path = layout::InMember(data_dir, layout::kOrders);
  const StatusOr<std::string> text = ReadFile(env, path, kMaxRecordBytes);
  if (text.status().code() == Code::kNotFound) return Orders();
  RETURN_IF_ERROR(text.status());
  const std::string json = text->substr(0, text->find('\n'));
  FieldReader reader(json);
  Orders orders;
  OrdersFields(reader, &orders);
  if (*text == WithChecksum(json) && reader.ok()) return orders;
  return FailedPreconditionError(
      Format("{} is damaged, so it is unknown whether --force-new-cluster or "
             "--recover-from has acted before; start without them, or delete "
             "the file to let them act again",
             path));
}

Status WriteOrders(Env* env, const std::string& data_dir,
                   const Orders& orders) {
  FieldWriter writer;
  OrdersFields(writer, &orders);
  return WriteFileAtomically(env, layout::InMember(data_dir, layout::kOrders),
                             WithChecksum(writer.Text()));
}

}  // namespace strata::node::rejoin
