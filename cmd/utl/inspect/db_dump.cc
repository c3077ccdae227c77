#include "base/base64.h"
#include "base/bytes.h"
#include "base/format.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/inspect/commands.h"
#include "cmd/utl/readers/db_reader.h"
#include "cmd/utl/readers/describe.h"
#include "cmd/utl/readers/live_store.h"
#include "engine/read/keyspace.h"
#include "engine/store/pinned_reader.h"

namespace strata::utl {
namespace {

struct DumpArguments {
  LiveTarget target;
  std::string bucket;
  bool secrets = false;
};

// Decodes a change of the key table into its fields.
Json ChangeJson(std::string_view key, std::string_view value) {
  engine::ChangeId id;
  bool tombstone = false;
  const StatusOr<KeyValue> kv = engine::DecodeKeyValue(value);
  if (!engine::ParseRevisionKey(key, &id, &tombstone) || !kv.ok())
    return nullptr;
  Json json = {{"revision", id.main.value()},
               {"sub", id.sub},
               {"tombstone", tombstone},
               {"key", EncodeBase64(kv->key)}};
  if (tombstone) return json;
  json["create_revision"] = kv->create_revision.value();
  json["version"] = kv->version;
  json["value"] = EncodeBase64(kv->value);
  if (kv->lease != LeaseId()) json["lease"] = kv->lease.value();
  return json;
}

// Page 0 is a meta, and has no records.
bool IsLogged(const Record& record) { return record.page.value() == 0; }

Json RecordJson(const std::string& bucket, const Record& record, bool secrets) {
  Json json = {{"bucket", bucket},
               {"page", record.page.value()},
               {"element", record.element}};
  if (IsLogged(record)) json["log"] = true;
  if (record.damaged) json["damaged"] = true;
  const Json change = bucket == engine::TableName(engine::Table::kKey)
                          ? ChangeJson(record.key, record.value)
                          : Json();
  if (!change.is_null()) {
    json.update(change);
    return json;
  }
  json["key"] = EncodeBase64(record.key);
  if (secrets || bucket != engine::TableName(engine::Table::kAuthUsers)) {
    json["value"] = EncodeBase64(record.value);
  }
  json["meaning"] = Format("{}: {}", DescribeKey(bucket, record.key),
                           DescribeValue(bucket, record.key, record.value));
  return json;
}

void DumpRecord(const Context& context, const std::string& bucket, bool secrets,
                const Record& record, Rows* rows) {
  if (context.format == OutputFormat::kJson) {
    *context.out << Dump(RecordJson(bucket, record, secrets)) << "\n";
    return;
  }
  rows->Add({bucket, IsLogged(record) ? Json("log") : Json(record.page.value()),
             record.element, DescribeKey(bucket, record.key),
             (record.damaged ? "DAMAGED: " : "") +
                 DescribeValue(bucket, record.key, record.value)});
}

// Visits the changes of keys that only the log has.
Status ForEachLoggedChange(const engine::Store& store,
                           const std::function<bool(const Record&)>& visit) {
  const Revision end = store.revision() + 1;
  Revision next = store.Pin()->keyspace()->CurrentState()->first_in_memtables();
  while (next < end) {
    ASSIGN_OR_RETURN(
        const engine::ChangeList list,
        store.ReadChanges({.from = next, .end = end, .held = true}));
    for (const engine::Change& change : list.changes) {
      visit({{},
             0,
             engine::RevisionKey(change.id, change.tombstone).view(),
             change.kv});
    }
    next = list.next;
  }
  return Status::Ok();
}

Status DumpFile(const Context& context, const DumpArguments& options) {
  ASSIGN_OR_RETURN(const std::string path,
                   DatabasePath(context.env, options.target));
  ASSIGN_OR_RETURN(const auto reader, DbReader::Open(context, path));
  Rows rows(
      context,
      {{"bucket", 10}, {"page", 6}, {"element", 7}, {"key", 16}, {"value", 0}});
  std::vector<std::string> names = {options.bucket};
  if (options.bucket.empty()) names = reader->BucketNames();
  for (const std::string& name : names) {
    const auto dump = [&](const Record& record) {
      DumpRecord(context, name, options.secrets, record, &rows);
      return true;
    };
    reader->ForEach(name, dump);
    if (name != engine::TableName(engine::Table::kKey)) continue;
    const auto live = OpenIfLogIsAhead(context, options.target, reader.get());
    if (live != nullptr)
      RETURN_IF_ERROR(ForEachLoggedChange(live->store(), dump));
  }
  rows.Finish();
  return reader->Finish();
}

}  // namespace

void AddDbDump(Command* db) {
  auto options = std::make_shared<DumpArguments>();
  Command* command = db->Add("dump", "Print every record of every bucket");
  AddTarget(command, &options->target, "FILE");
  command->flags.Add("wal-dir", &options->target.wal_dir,
                     "The member's --wal-dir, if it has one");
  command->flags.Add("bucket", &options->bucket, "Print only this bucket");
  command->flags.Add("secrets", &options->secrets,
                     "Include password hashes in JSON output");
  command->notes =
      "JSON output has one record per line, with full keys and values in\n"
      "base64. A record of a damaged page is marked, and may be wrong. A data\n"
      "directory's dump includes the changes of keys that only its log has.\n"
      "Example, the server's metadata:\n\n"
      "  stratautl db dump --bucket meta data/member/snap/db";
  SetRun(command, options, DumpFile);
}

}  // namespace strata::utl
