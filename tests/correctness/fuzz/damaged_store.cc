#include "tests/correctness/fuzz/damaged_store.h"

#include <algorithm>
#include <utility>

#include "base/wire.h"
#include "engine/backends/btree_backend.h"
#include "engine/btree/testing/file_testing.h"
#include "engine/history/blocks.h"
#include "engine/index/run_writer.h"
#include "engine/meta.h"
#include "engine/store/deadline_rows.h"
#include "engine/store/index_files.h"
#include "engine/store/lease_table.h"
#include "node/directory/first_log.h"
#include "tests/correctness/fuzz/checks.h"
#include "wal/format.h"

namespace strata::fuzz {
namespace {

using engine::Table;
namespace keep = engine::keep;

// The bits of the input's first byte, which selects the variant of the store.
constexpr uint8_t kCompressed = 1;
constexpr uint8_t kShortLog = 2;  // it lacks the first entries
constexpr uint8_t kNoChecksums = 4;
constexpr uint8_t kNoIndex = 8;

// The log's entry N has made revision N, which is a put of one of kKeys keys.
// So revision N replaces the put of revision N - kKeys.
constexpr int64_t kKeys = 9;
constexpr int64_t kFirst = 2;
constexpr int64_t kCompacted = 12;
constexpr int64_t kIndexed = 16;  // the index file ends here
constexpr int64_t kApplied = 22;  // and the database here
constexpr int64_t kLast = 25;

constexpr uint32_t kPageBytes = 1024;
constexpr uint64_t kIndexId = 0x1234;
constexpr LeaseId kLease(7);
constexpr MemberId kMember(0xa1);

enum class Place { kRow, kLogRecord, kDatabase, kLog, kIndex, kCount };

struct Edit {
  // Overwrites a part of `content` with `bytes`. If `bytes` is empty, it
  // truncates `content` at the offset instead.
  void ApplyTo(std::string* content) const {
    const size_t at = offset % (content->size() + 1);
    const size_t replaced = inserts ? 1 : bytes.size();
    content->replace(at, bytes.empty() ? content->size() : replaced, bytes);
  }

  Place place;
  size_t number;  // of the row, the record or the page
  bool inserts;   // the bytes replace a single one, so that a varint can grow
  size_t offset;
  std::string bytes;
};

struct TableRow {
  Table table;
  std::string key;
  std::string value;
};

int64_t MicrosOf(int64_t revision) { return 1'700'000'000'000'000 + revision; }

KeyValue PutOf(int64_t revision) {
  static const std::string kValue(100, 'v');
  const int64_t number = (revision - kFirst) % kKeys;
  return {.key = std::string_view("abcdefghi").substr(number, 1),
          .create_revision = Revision(kFirst + number),
          .mod_revision = Revision(revision),
          .version = 1 + (revision - kFirst) / kKeys,
          .value = std::string_view(kValue).substr(revision),
          .lease = revision == kApplied ? kLease : LeaseId()};
}

bool IsCompactedAway(int64_t revision) {
  return revision + kKeys <= kCompacted;
}

snapshot::MemberRecord OnlyMember() {
  return {.id = kMember, .peer_urls = {"http://localhost:2380"}, .name = "a"};
}

void AddKeptRows(std::vector<TableRow>* rows) {
  std::vector<keep::Version> versions;
  std::vector<keep::JournalEntry> journal;
  for (int64_t i = kFirst; i <= kCompacted; ++i) {
    const engine::ChangeId id = {Revision(i)};
    journal.push_back({id, MicrosOf(i), PutOf(i).key, true, {}, keep::kNever});
    if (IsCompactedAway(i))
      versions.push_back({PutOf(i), id, {Revision(i + kKeys)}, {MicrosOf(i)}});
  }
  keep::BlockEncoder encoder;
  const TableRow block = {
      Table::kKept,
      keep::VersionRowKey(keep::kBaseRun, versions.back().kv.key,
                          versions.back().begin),
      encoder.Encode(versions, 1).value()};
  const TableRow changes = {
      Table::kKept, keep::JournalRowKey(keep::kJournalRow, journal.back().id),
      encoder.Encode(journal).value()};
  keep::Progress progress;
  progress.saved = Revision(kCompacted);
  progress.journal_tail = journal.back().id;
  progress.other_bytes = std::ssize(changes.key) + std::ssize(changes.value);
  progress.AddBlock(keep::kBaseRun,
                    keep::DecodeRow<keep::VersionsRow>("", block.value).value(),
                    std::ssize(block.key) + std::ssize(block.value));
  engine::Batch batch;
  keep::PutProgress(progress, &batch);
  for (const engine::Batch::Change& row : batch.changes())
    rows->push_back({row.table, std::string(row.key), std::string(row.value)});
  const keep::Region all_keys = {
      .rule = {"", Duration::max()}, .owner = 1, .floor = {Revision(1), 0}};
  const keep::Policy policy = {.regions = {all_keys}, .last_id = 1};
  rows->push_back({Table::kKept, {keep::kPolicyRow}, keep::EncodeRow(policy)});
  rows->push_back(block);
  rows->push_back(changes);
}

std::vector<TableRow> MakeRows() {
  namespace meta = engine::meta;
  const auto key_of = [](int64_t revision) {
    return std::string(engine::RevisionKey({Revision(revision)}, false).view());
  };
  const engine::PutDeadline deadline = {{Revision(kApplied - 1)},
                                        engine::kLastDeadline};
  std::vector<TableRow> rows = {
      {Table::kMeta, std::string(meta::kConsistentIndex),
       meta::EncodeNumber(kApplied)},
      {Table::kMeta, std::string(meta::kScheduledCompact), key_of(kCompacted)},
      {Table::kMeta, std::string(meta::kFinishedCompact), key_of(kCompacted)},
      {Table::kMeta, std::string(meta::kIndexFile),
       engine::IndexManifest{{kIndexId}, Revision(kIndexed)}.Encode()},
      {Table::kMembers, HexId(kMember.value()),
       snapshot::EncodeMemberJson(OnlyMember())},
      {Table::kLease, engine::LeaseRecordKey(kLease),
       engine::EncodeLeaseRecord({kLease, 9000})},
      {Table::kDeadlines, engine::DeadlineBlockKey(deadline.put),
       engine::EncodeDeadlineBlock({&deadline, 1})},
      {Table::kDeadlines,
       engine::DeadlineQueueKey({deadline.time, deadline.put}), ""},
      {Table::kDeadlines, std::string(engine::DeadlineSummary::kKey),
       engine::DeadlineSummary{1, Revision(kApplied)}.Encode()}};
  engine::TimeBlock times;
  times.Load(Revision(), "");
  for (int64_t i = kFirst; i <= kApplied; ++i) {
    if (IsCompactedAway(i)) continue;
    rows.push_back({Table::kKey, key_of(i), engine::EncodeKeyValue(PutOf(i))});
    times[Revision(i)] = {MicrosOf(i)};
  }
  rows.push_back({Table::kTimes, "a" + meta::EncodeNumber(0),
                  times.Summary().value().Encode()});
  rows.push_back({Table::kTimes, "b" + meta::EncodeNumber(0), times.Encode()});
  AddKeptRows(&rows);
  return rows;
}

std::string MakeDatabase(const std::vector<TableRow>& rows, uint8_t shape) {
  FakeEnv env({.file_bytes_max = 16 << 20});
  BtreeOptions options;
  options.page_size = kPageBytes;
  options.initial_mmap_bytes = 0;
  auto backend =
      engine::OpenBtreeBackend(
          &env, "db", options, Logger::Null(),
          (shape & kCompressed) != 0 ? Compression::kZstd : Compression::kNone)
          .value();
  // The second commit leaves older copies of the rows in free pages.
  for (int commit = 0; commit < 2; ++commit) {
    engine::Batch batch;
    for (const TableRow& row : rows) batch.Put(row.table, row.key, row.value);
    CHECK_OK(backend->Write(batch));
  }
  backend = nullptr;
  std::string file = ReadFile(&env, "db", 16 << 20).value();
  const engine::btree::Layout layout = engine::btree::LayoutOf(file);
  file.resize(layout.meta.high_water * kPageBytes);
  return (shape & kNoChecksums) != 0 ? engine::btree::WithoutChecksums(file)
                                     : file;
}

std::string MakeIndex() {
  FakeEnv env({.file_bytes_max = 1 << 20});
  engine::RunWriter writer(
      {.file = env.Open("index", OpenMode::kCreate).value(), .id = kIndexId},
      kKeys);
  const auto state_of = [](int64_t revision) {
    const KeyValue kv = PutOf(revision);
    return engine::KeyState{{kv.mod_revision},
                            kv.create_revision,
                            kv.version,
                            crc32c::Value(engine::EncodeKeyValue(kv))};
  };
  for (int64_t i = kFirst; i < kFirst + kKeys; ++i) {
    const bool replaced = i + kKeys <= kIndexed;
    CHECK_OK(writer.Add({.key = PutOf(i).key,
                         .newest = state_of(replaced ? i + kKeys : i),
                         .older = replaced ? 1U : 0U}));
    if (replaced) CHECK_OK(writer.AddOlder(state_of(i)));
  }
  CHECK_OK(writer.Finish(Revision(kIndexed)));
  return ReadFile(&env, "index", 1 << 20).value();
}

// An InternalRaftRequest (node/proto/raft_internal.proto) with a put. Every
// third is in a transaction, which also deletes a missing key.
std::string RequestOf(int64_t revision) {
  constexpr uint32_t kTimeField = 9010;
  constexpr uint32_t kKnownRevisionField = 9013;
  constexpr uint32_t kKnownIndexField = 9014;
  const auto field = [](uint32_t number, std::string_view content) {
    std::string bytes;
    wire::AppendBytes(&bytes, number, content);
    return bytes;
  };
  const KeyValue kv = PutOf(revision);
  std::string put = field(1, kv.key) + field(2, kv.value);
  wire::AppendNonZero(&put, 3, kv.lease.value());
  std::string header;
  wire::AppendInt(&header, 1, revision);
  wire::AppendTag(&header, kTimeField, wire::Type::kFixed64);
  AppendLittle64(&header, MicrosOf(revision));
  wire::AppendInt(&header, kKnownRevisionField, revision - 1);
  wire::AppendInt(&header, kKnownIndexField, revision - 1);
  const std::string txn =
      field(2, field(2, put)) + field(2, field(3, field(1, "z")));
  return field(100, header) +
         (revision % 3 == 0 ? field(6, txn) : field(4, put));
}

using LogRecord = std::pair<wal::RecordType, std::string>;

std::vector<LogRecord> MakeLogRecords(int64_t first) {
  using enum wal::RecordType;
  std::vector<LogRecord> records = {
      {kMetadata, node::EncodeLogOwner({kMember, ClusterId(1)})}};
  if (first < kFirst) {
    const node::FirstLog log = node::MakeFirstLog({OnlyMember()});
    records.emplace_back(kSnapshot, wal::EncodeSnapshot({}));
    records.emplace_back(kEntry, raft::EncodeEntry(log.entries[0]));
  }
  for (int64_t i = std::max(first, kFirst); i <= kLast; ++i) {
    records.emplace_back(kEntry, raft::EncodeEntry({.term = Term(2),
                                                    .index = LogIndex(i),
                                                    .data = RequestOf(i)}));
  }
  records.emplace_back(
      kState, raft::EncodeHardState({Term(2), kMember, LogIndex(kLast)}));
  return records;
}

std::string MakeSegment(const std::vector<LogRecord>& records) {
  std::string segment;
  uint32_t crc = 0;
  wal::AppendCrcRecord(&segment, crc);
  for (const auto& [type, data] : records)
    wal::AppendRecord(&segment, type, data, &crc);
  return segment;
}

// Returns whether there was an edit of a row.
bool EditRows(const std::vector<Edit>& edits, std::vector<TableRow>* rows) {
  bool edited = false;
  for (const Edit& edit : edits) {
    if (edit.place != Place::kRow) continue;
    TableRow& row = (*rows)[edit.number % rows->size()];
    const bool has_checksum = row.table == Table::kKept;
    if (has_checksum) row.value.erase(0, sizeof(uint32_t));
    edit.ApplyTo(&row.value);
    if (has_checksum) row.value = WithChecksum(row.value);
    edited = true;
  }
  return edited;
}

void WriteEdited(Env* env, const std::string& path, std::string file,
                 Place place, const std::vector<Edit>& edits) {
  for (Edit edit : edits) {
    if (edit.place != place) continue;
    const size_t pages = std::max<size_t>(file.size() / kPageBytes, 1);
    if (place == Place::kDatabase)
      edit.offset = edit.number % pages * kPageBytes + edit.offset % kPageBytes;
    edit.ApplyTo(&file);
  }
  CHECK_OK(env->MakeDirs(DirName(path)));
  CHECK_OK(WriteFileAtomically(env, path, file));
}

}  // namespace

DamagedStore MakeDamagedStore(Input input) {
  const uint8_t shape = input.Byte();
  std::vector<Edit> edits;
  while (!input.empty() && edits.size() < 16) {
    edits.push_back(
        {static_cast<Place>(input.Below(static_cast<int>(Place::kCount))),
         input.Byte(), input.Below(2) == 1, input.Below(1 << 16),
         input.Bytes(15)});
  }
  DamagedStore store = {
      std::make_unique<FakeEnv>(FakeEnvOptions{.file_bytes_max = 128 << 20}),
      edits.empty()};
  Env* const env = store.env.get();

  // Most inputs change no row, so they reuse a cached database file.
  static const std::vector<TableRow> kRows = MakeRows();
  static std::string unedited[kNoIndex];
  std::string& shared = unedited[shape & (kCompressed | kNoChecksums)];
  if (shared.empty()) shared = MakeDatabase(kRows, shape);
  std::vector<TableRow> rows = kRows;
  WriteEdited(env, kDamagedDatabase,
              EditRows(edits, &rows) ? MakeDatabase(rows, shape) : shared,
              Place::kDatabase, edits);

  const int64_t first = (shape & kShortLog) != 0 ? kIndexed + 3 : 0;
  std::vector<LogRecord> records = MakeLogRecords(first);
  for (const Edit& edit : edits) {
    if (edit.place == Place::kLogRecord)
      edit.ApplyTo(&records[edit.number % records.size()].second);
  }
  const std::string member = JoinPath(kDamagedDirectory, "member");
  const wal::SegmentName name = {first > 0 ? 1U : 0U, LogIndex(first)};
  WriteEdited(env, member + "/wal/" + name.ToString(), MakeSegment(records),
              Place::kLog, edits);

  static const std::string kIndex = MakeIndex();
  if ((shape & kNoIndex) == 0) {
    WriteEdited(env,
                member + "/index/" + engine::run_format::FileName(kIndexId),
                kIndex, Place::kIndex, edits);
  }
  return store;
}

std::vector<std::string> DamagedStoreSamples() {
  const auto edit = [](Place place, int number, char offset) {
    return SampleFor(place,
                     SampleFor(number, std::string{0, 0, offset, 1, 'x'}));
  };
  std::vector<std::string> samples;
  for (const int shape : {0, kCompressed | kShortLog, kNoChecksums | kNoIndex})
    samples.push_back(SampleFor(shape, ""));
  samples.push_back(SampleFor(kShortLog, edit(Place::kRow, 12, 4)));
  // An empty consistent_index, with which the new store cannot be opened.
  samples.push_back(SampleFor(kShortLog, SampleFor(Place::kRow, "")));
  // A compaction at the highest revision.
  samples.push_back(SampleFor(
      kShortLog, SampleFor(Place::kRow, std::string{1, 0, 0, 0, 8, 0x7f} +
                                            std::string(7, '\xff'))));
  samples.push_back(SampleFor(0, edit(Place::kLogRecord, 24, 30)));
  samples.push_back(SampleFor(0, edit(Place::kLog, 0, 120)));
  samples.push_back(SampleFor(kShortLog, edit(Place::kDatabase, 0, 20) +
                                             edit(Place::kDatabase, 1, 20)));
  for (int page = 2; page < 24; page += 3) {
    samples.push_back(SampleFor(kShortLog | page % 2 * kCompressed,
                                edit(Place::kDatabase, page, 99)));
  }
  return samples;
}

}  // namespace strata::fuzz
