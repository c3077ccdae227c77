#include "base/base64.h"
#include "base/bytes.h"
#include "cmd/utl/commands.h"
#include "cmd/utl/db_reader.h"
#include "cmd/utl/describe.h"
#include "cmd/utl/output.h"
#include "cmd/utl/target.h"

namespace strata::utl {
namespace {

struct DumpArguments {
  Target target;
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

Json RecordJson(const std::string& bucket, const Record& record, bool secrets) {
  Json json = {{"bucket", bucket},
               {"page", record.page.value()},
               {"element", record.element}};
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
  json["meaning"] = DescribeKey(bucket, record.key) + ": " +
                    DescribeValue(bucket, record.key, record.value);
  return json;
}

void DumpBucket(const Context& context, const std::string& bucket, bool secrets,
                DbReader* reader, Rows* rows) {
  reader->ForEach(bucket, [&](const Record& record) {
    if (context.format == Format::kJson) {
      *context.out << Dump(RecordJson(bucket, record, secrets)) << "\n";
    } else {
      rows->Add({bucket, record.page.value(), record.element,
                 DescribeKey(bucket, record.key),
                 DescribeValue(bucket, record.key, record.value)});
    }
    return true;
  });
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
    DumpBucket(context, name, options.secrets, reader.get(), &rows);
  }
  rows.Finish();
  return reader->Finish();
}

}  // namespace

void AddDbDump(Command* db) {
  auto options = std::make_shared<DumpArguments>();
  Command* command = db->Add("dump", "Print every record of every bucket");
  AddTarget(command, &options->target, "FILE");
  command->flags.Add("bucket", &options->bucket, "Print only this bucket");
  command->flags.Add("secrets", &options->secrets,
                     "Include password hashes in JSON output");
  command->notes =
      "JSON output has one record per line, with full keys and values in\n"
      "base64. Example, the server's metadata:\n\n"
      "  stratautl db dump --bucket meta data/member/snap/db";
  SetRun(command, options, DumpFile);
}

}  // namespace strata::utl
