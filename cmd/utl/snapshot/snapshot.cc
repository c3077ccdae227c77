#include <string_view>
#include <unordered_set>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/readers/db_reader.h"
#include "cmd/utl/readers/live_store.h"
#include "cmd/utl/snapshot/commands.h"
#include "cmd/utl/snapshot/snapshot_status.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/key_value.h"
#include "engine/meta.h"
#include "snapshot/db_snapshot.h"

namespace strata::utl {
namespace {

// A file of whole sectors and 32 bytes more ends in its SHA-256.
constexpr uint64_t kSectorBytes = 512;

// Totals the top-level buckets in the order of the walk.
class Summer {
 public:
  explicit Summer(const engine::btree::Tree& tree)
      : decoder_(tree.raw, tree.meta) {}

  void Add(const engine::btree::Checker::Visit& visit) {
    if (visit.bucket.size() != 1) return;
    if (engine::btree::IsCatalogBucket(visit.bucket[0])) return;
    if (!any_ || bucket_ != visit.bucket[0]) {
      any_ = true;
      bucket_ = visit.bucket[0];
      status_.hash = crc32c::Extend(status_.hash, bucket_);
    }
    if (!visit.page.is_leaf()) return;
    engine::btree::Item item;
    for (int i = 0; i < visit.page.count() && visit.page.Get(i, &item); ++i) {
      if (bucket_ != engine::TableName(engine::Table::kKey)) {
        AddRecord(item);
        continue;
      }
      const Status read =
          decoder_.ForEachRow(item.key, item.value, [&](auto key, auto row) {
            const engine::btree::Item change = {item.flags, key, row, {}};
            AddRecord(change);
            AddChange(change);
            return true;
          });
      if (fault_.ok()) fault_ = read;
    }
  }

  const SnapshotStatus& status() const { return status_; }
  // The first record of the key table that cannot be decoded.
  const Status& fault() const { return fault_; }

 private:
  void AddRecord(const engine::btree::Item& item) {
    status_.hash = crc32c::Extend(status_.hash, item.key);
    // For a nested bucket, only the name is hashed.
    if (item.flags == 0) {
      status_.hash = crc32c::Extend(status_.hash, item.value);
    }
    ++status_.records;
    if (bucket_ == engine::TableName(engine::Table::kMeta) &&
        item.key == engine::meta::kStorageVersion) {
      status_.version = Printable(item.value);
    }
  }

  void AddChange(const engine::btree::Item& item) {
    engine::ChangeId id;
    bool tombstone = false;
    const StatusOr<KeyValue> kv = engine::DecodeKeyValue(item.value);
    if (!engine::ParseRevisionKey(item.key, &id, &tombstone) || !kv.ok()) {
      if (!fault_.ok()) return;
      fault_ = DataLossError(Format("cannot decode the key table's record {}",
                                    Printable(item.key)));
      return;
    }
    status_.revision = static_cast<uint64_t>(id.main.value());
    if (tombstone) {
      live_keys_.erase(kv->key);
    } else if (!live_keys_.contains(kv->key)) {
      live_keys_.insert(key_bytes_.Copy(kv->key));
    }
    status_.keys = live_keys_.size();
  }

  engine::btree::RowDecoder decoder_;
  engine::Arena key_bytes_;
  std::unordered_set<std::string_view> live_keys_;  // point into key_bytes_
  Status fault_;
  SnapshotStatus status_;
  std::string bucket_;
  bool any_ = false;
};

Status ReadChecksum(Env* env, const std::string& path, uint64_t file_bytes) {
  if (file_bytes % kSectorBytes != snapshot::kSha256Bytes) return Status::Ok();
  return snapshot::VerifyDbSnapshotFile(env, path).status();
}

line::Outcome ShowStatus(const Context& context, const std::string& release) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "snapshot status requires exactly one argument");
  }
  ASSIGN_OR_RETURN(const SnapshotStatus status,
                   ReadSnapshotStatus(context, context.arguments[0]));
  const bool old = release == "3.5";
  std::vector<SummaryField> fields = {
      {"hash", "Hash", "hash", status.hash, HexId(status.hash)},
      {"revision", "Revision", "revision", status.revision},
      {"totalKey", "Keys", "total keys", old ? status.records : status.keys},
      {"totalSize", "Size", "total size", status.bytes,
       HumanBytes(status.bytes)}};
  if (!old) fields.push_back({"version", "Version", "version", status.version});
  return PrintSummary(
      context, fields,
      release == "3.7" ? ctl::TableStyle::kBox : ctl::TableStyle::kAscii);
}

line::Outcome SaveSnapshot(const Context& context, const LiveTarget& target) {
  if (context.arguments.size() != 1 || target.data_dir.empty()) {
    return line::Outcome::BadArguments(
        "snapshot save requires --data-dir, and the file to write");
  }
  const std::string& path = context.arguments[0];
  ASSIGN_OR_RETURN(const auto live, OpenLiveStore(context, target));
  RETURN_IF_ERROR(snapshot::WriteDbSnapshotFile(
      context.env, path, [&live](const snapshot::ByteSink& sink) {
        return live->WriteSnapshot(sink);
      }));
  PrintFields(context, {{"snapshot", path},
                        {"revision", live->store().revision().value()}});
  return Status::Ok();
}

void AddSnapshotSave(Command* snapshot) {
  auto target = std::make_shared<LiveTarget>();
  Command* save = snapshot->Add(
      "save FILE", "Back up a data directory, even while it is open");
  save->flags.Add("data-dir", &target->data_dir,
                  "The directory to back up; Strata may be using it");
  save->flags.Add("wal-dir", &target->wal_dir,
                  "The member's --wal-dir, if it has one");
  save->notes =
      "Needs only read access, and does not block the writer. The snapshot\n"
      "has every acknowledged write; for a cluster member, those that its log\n"
      "records as committed. FILE is replaced once it is complete. Example:\n\n"
      "  stratautl snapshot save backup.db --data-dir /var/lib/app";
  SetRun(save, target, SaveSnapshot);
}

}  // namespace

StatusOr<SnapshotStatus> ReadSnapshotStatus(const Context& context,
                                            const std::string& path) {
  ASSIGN_OR_RETURN(const auto file,
                   engine::btree::Inspection::Open(context.env, path));
  std::vector<Status> faults = file->faults();
  if (const int newest = file->metas().Newest(); newest >= 0) {
    RETURN_IF_ERROR(ReadChecksum(context.env, path, file->file_bytes()));
    const engine::btree::Tree tree = file->TreeOf(newest);
    Progress progress(context, "reading", "pages", tree.meta.high_water);
    Summer summer(tree);
    engine::btree::MapPages(
        tree,
        [&](const Status& fault) {
          faults.push_back(fault);
          return true;
        },
        [&](const engine::btree::Checker::Visit& visit) {
          progress.Add(1);
          summer.Add(visit);
        });
    if (!summer.fault().ok())
      faults.push_back(summer.fault().WithContext(path));
    if (faults.empty()) {
      SnapshotStatus status = summer.status();
      status.bytes = tree.meta.high_water * tree.meta.page_size;
      return status;
    }
  }
  std::string text = Format(
      "snapshot file integrity check failed. {} errors found.", faults.size());
  for (const Status& fault : faults) text += "\n" + fault.message();
  return DataLossError(text);
}

void AddSnapshot(Command* root) {
  Command* snapshot =
      root->Add("snapshot <command>", "Save, inspect and restore snapshots",
                kEtcdutlGroup);
  snapshot->notes = "Example:\n\n  stratautl snapshot status backup.db";
  auto release = std::make_shared<std::string>("3.7");
  Command* status =
      snapshot->Add("status FILE",
                    "Show a snapshot's hash, revision, keys, size and version");
  status->flags.AddChoice("etcdutl-release", release.get(),
                          {"3.5", "3.6", "3.7"},
                          "Match the output of this etcdutl release; 3.5 "
                          "counts all records as keys, and omits the version");
  status->notes =
      "FILE is a snapshot or a db file. It is checked first, and so is its\n"
      "SHA-256 if it has one. The version is the storage version, which is\n"
      "empty before etcd 3.6. Example:\n\n"
      "  stratautl snapshot status backup.db -w table";
  SetRun(status, release, ShowStatus);
  AddSnapshotRestore(snapshot);
  AddSnapshotSave(snapshot);
}

}  // namespace strata::utl
