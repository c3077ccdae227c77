// Fuzzes the formats of engine/index/format.md. The input changes parts of an
// index file, and the target then corrects their checksums. Each read must
// succeed, or give DataLoss with an offset. The manifest and the rows of times
// and of deadlines must be unchanged by encoding and decoding them again.

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "engine/index/run_writer.h"
#include "engine/index/time_block.h"
#include "engine/store/deadline_rows.h"
#include "engine/store/index_files.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::engine {
namespace {

enum class Parser { kFile, kManifest, kTimes, kDeadlines, kCount };

constexpr uint64_t kFileId = 0x1234;
constexpr int kKeys = 100;  // four leaves

// With `paths`, many keys begin with the same bytes. The index file then cannot
// tell them apart by those bytes, and must store separator keys.
std::string KeyOf(int number, bool paths) {
  const std::string digits = std::to_string(1000 + number);
  return paths ? digits.substr(0, 2) + (number < 50 ? "a" : "b") +
                     "/a/long/directory/" + digits
               : "key" + digits;
}

// A range of the file that begins with its checksum.
struct FilePart {
  size_t offset;
  size_t size;
};

struct IndexFile {
  bool paths;
  std::string bytes;
  std::vector<FilePart> parts = {};
};

// Finds the checksummed parts of an index file by searching for checksums that
// match, so that the test needs no parser of its own.
std::vector<FilePart> FindParts(std::string_view file) {
  constexpr size_t kPartBytesMax = 512;
  std::vector<FilePart> parts;
  for (size_t at = 0; at + run_format::kChecksumBytes < file.size(); ++at) {
    uint32_t crc = run_format::Seed(kFileId, at);
    for (size_t end = at + run_format::kChecksumBytes;
         end < std::min(file.size(), at + kPartBytesMax); ++end) {
      crc = crc32c::Extend(crc, file.substr(end, 1));
      if (crc != LoadLittle32(&file[at])) continue;
      parts.push_back({at, end + 1 - at});
      at = end;
      break;
    }
  }
  return parts;
}

IndexFile MakeIndexFile(bool paths) {
  FakeEnv env;
  RunWriter writer({.file = env.Open("index", OpenMode::kCreate).value(),
                    .id = kFileId,
                    .shortcuts = true},
                   kKeys);
  for (int i = 0; i < kKeys; ++i) {
    const std::string key = KeyOf(i, paths);
    const std::string value(i % 4 != 0 ? 0 : i % 20 == 0 ? 60 : 5, 'v');
    const bool has_older = i % 25 == 1;
    const Revision created(2 + i);
    CHECK_OK(writer.Add(
        {.key = key,
         .newest = {{has_older ? created + kKeys : created}, created, i % 3},
         .lease = LeaseId(i % 30 == 2 ? 7 : 0),
         .value = value,
         .detail = value.empty() ? RowDetail::kLease : RowDetail::kValue,
         .older = has_older ? 1U : 0U}));
    if (has_older) CHECK_OK(writer.AddOlder({{created}, created, 1}));
  }
  CHECK_OK(writer.Finish(Revision(2 * kKeys)));
  IndexFile file = {paths, ReadFile(&env, "index", 1 << 20).value()};
  file.parts = FindParts(file.bytes);
  CHECK_LE(file.parts.size(), 256U);  // so that one byte selects a part
  return file;
}

Status CheckIndexRecord(const KeyRecord& record, const SortedRun& run) {
  CHECK_LE(record.key.size() + record.value.size(), run.bytes());
  // Makes the sanitizer check that all bytes are readable.
  crc32c::Extend(crc32c::Value(record.key), std::string(record.value));
  return record.older == 0 ? Status::Ok() : record.Change(0).status();
}

Status Scan(const SortedRun& run, bool reverse, const std::string& from,
            Revision since) {
  const std::unique_ptr<LayerCursor> cursor = run.NewCursor(reverse);
  cursor->SkipBefore(Recency::Changed(since));
  ASSIGN_OR_RETURN(bool found, cursor->Seek(from));
  for (uint64_t count = 1; found; ++count) {
    CHECK_LE(count, run.positions());
    RETURN_IF_ERROR(CheckIndexRecord(cursor->record(), run));
    ASSIGN_OR_RETURN(found, cursor->Next());
  }
  return Status::Ok();
}

Status LookUp(const SortedRun& run, const std::string& key) {
  HashedKey hashed(key);
  RecordBuffer buffer;
  KeyRecord record;
  KeyState guess;
  run.Warm({&hashed, 1}, /*from_disk=*/false);
  RETURN_IF_ERROR(run.Guess(hashed, &guess).status());
  ASSIGN_OR_RETURN(const Layer::Rank rank, run.RankOf(key));
  CHECK_LE(rank.position, run.positions());
  ASSIGN_OR_RETURN(const bool found, run.Find(hashed, &buffer, &record));
  CHECK(!found || record.key == key);
  return found ? CheckIndexRecord(record, run) : Status::Ok();
}

const IndexFile& IntactFile(bool paths) {
  static const IndexFile kFiles[] = {MakeIndexFile(false), MakeIndexFile(true)};
  return kFiles[paths ? 1 : 0];
}

void TestIndexFile(fuzz::Input* input) {
  const IndexFile& intact = IntactFile(input->Below(2) == 1);
  const std::string key = KeyOf(input->Byte() % (kKeys + 1), intact.paths);
  std::string bytes = intact.bytes;
  while (!input->empty()) {
    const auto [offset, size] = intact.parts[input->Below(intact.parts.size())];
    const size_t at = input->Below(1 << 16) % size;
    input->Bytes(15).copy(&bytes[offset + at], size - at);
    const std::string_view body(&bytes[offset + run_format::kChecksumBytes],
                                size - run_format::kChecksumBytes);
    StoreLittle32(&bytes[offset],
                  crc32c::Extend(run_format::Seed(kFileId, offset), body));
  }
  const auto check = [changed = bytes != intact.bytes](const Status& status) {
    CHECK(changed || status.ok()) << status;
    fuzz::CheckError(status, Code::kDataLoss, "the key index");
  };
  const auto opened = SortedRun::InMemory(std::move(bytes), kFileId);
  check(opened.status());
  if (!opened.ok()) return;
  const SortedRun& run = **opened;
  for (const bool reverse : {false, true}) {
    check(Scan(run, reverse, "", Revision()));
    check(Scan(run, reverse, key, Revision(kKeys + 40)));
  }
  check(LookUp(run, key));
  check(LookUp(run, key.substr(0, 4)));
  check(run.ForEachLeased([&run](const KeyRecord& record) {
    return CheckIndexRecord(record, run);
  }));
}

void TestTimes(std::string_view row) {
  fuzz::CheckRoundTrip<TimeSpan>(row);
  const Revision base(TimeBlock::kRevisions);
  TimeBlock block, again;
  block.Load(base, row);
  again.Load(base, block.Encode());
  const auto times = TimeBlock::Times(row);
  for (Revision at = base; at < block.end(); ++at) {
    const Stamp& stamp = block[at];
    const auto is_same = [&stamp](const Stamp& other) {
      return other.micros == stamp.micros && other.user == stamp.user &&
             other.by == stamp.by;
    };
    CHECK(is_same(again[at]));
    if (!stamp.known()) continue;
    CHECK_EQ(times[at - base], stamp.micros);
    if ((at - base) % 16 < 2) CHECK(is_same(TimeBlock::Find(row, at)));
  }
  if (const auto span = block.Summary())
    CHECK(TimeSpan::Decode(span->Encode()).has_value());
}

void TestDeadlines(std::string_view row) {
  fuzz::CheckRoundTrip<DeadlineSummary>(row);
  fuzz::CheckRoundTrip(row, DecodeDeadlineBlock, EncodeDeadlineBlock);
  fuzz::CheckError(DecodeDeadlineBlock(row).status(), Code::kDataLoss,
                   "deadlines");
  if (ChangeId name; ParseDeadlineBlockKey(row, &name)) {
    ChangeId again;
    CHECK(ParseDeadlineBlockKey(DeadlineBlockKey(name), &again));
    CHECK(again == name);
  }
  if (QueuedBlock queued; ParseDeadlineQueueKey(row, &queued))
    CHECK(queued.time <= kLastDeadline);
}

void TestIndex(fuzz::Input input) {
  const auto parser =
      static_cast<Parser>(input.Below(static_cast<int>(Parser::kCount)));
  if (parser == Parser::kFile) return TestIndexFile(&input);
  const std::string_view row = input.TakeRest();
  if (parser == Parser::kManifest) fuzz::CheckRoundTrip<IndexManifest>(row);
  if (parser == Parser::kTimes) TestTimes(row);
  if (parser == Parser::kDeadlines) TestDeadlines(row);
}

// Both intact files, and for the first part of each of these sizes a file in
// which one of its sizes or offsets is far too large.
std::vector<std::string> FileSamples() {
  using run_format::Footer, run_format::Leaf, run_format::LeasedSlots,
      run_format::Node;
  const std::vector<FilePart>& parts = IntactFile(/*paths=*/true).parts;
  const std::pair<size_t, size_t> fields[] = {
      {parts[0].size, 16},
      {sizeof(Leaf), offsetof(Leaf, size)},
      {sizeof(Leaf), offsetof(Leaf, common)},
      {sizeof(Leaf), offsetof(Leaf, begin)},
      {sizeof(Node), offsetof(Node, heads) + sizeof(uint64_t)},
      {sizeof(LeasedSlots), offsetof(LeasedSlots, leaf)},
      {sizeof(Footer), offsetof(Footer, leaves)},
      {sizeof(Footer), offsetof(Footer, filter_lines)},
      {sizeof(Footer), offsetof(Footer, table_at)}};
  const auto sample = [](char paths) {
    return fuzz::SampleFor(Parser::kFile, std::string{paths, /*key=*/9});
  };
  std::vector<std::string> samples = {sample(0), sample(1)};
  for (const auto& [size, offset] : fields) {
    const auto part = std::ranges::find(parts, size, &FilePart::size);
    CHECK(part != parts.end());
    samples.push_back(sample(1) + static_cast<char>(part - parts.begin()) +
                      '\0' + static_cast<char>(offset) +
                      "\x04\xff\xff\xff\x7f");
  }
  return samples;
}

std::vector<std::string> IndexSamples() {
  using fuzz::SampleFor;
  TimeBlock times;
  times.Load(Revision(), "");
  times[Revision(1)] = {10, "ann", "job"};
  times[Revision(16)] = {1'772'370'000'000'000, "", "job"};
  times[Revision(255)] = {14, "bob"};
  const ChangeId put = {Revision(5), 1};
  const DeadlineTime time(std::chrono::hours(500'000));
  const std::vector<PutDeadline> deadlines = {{put, time},
                                              {{Revision(9)}, kLastDeadline}};
  std::vector<std::string> samples = FileSamples();
  samples.insert(
      samples.end(),
      {SampleFor(Parser::kManifest, IndexManifest{{1, 2}, put.main}.Encode()),
       SampleFor(Parser::kTimes, times.Encode()),
       SampleFor(Parser::kTimes, times.Summary().value().Encode()),
       SampleFor(Parser::kDeadlines, EncodeDeadlineBlock(deadlines)),
       SampleFor(Parser::kDeadlines, DeadlineBlockKey(put)),
       SampleFor(Parser::kDeadlines, DeadlineQueueKey({time, put})),
       SampleFor(Parser::kDeadlines, DeadlineSummary{2, put.main}.Encode())});
  return samples;
}

}  // namespace
}  // namespace strata::engine

namespace strata::fuzz {

std::vector<std::string> Samples() { return engine::IndexSamples(); }

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::engine::TestIndex({data, size});
  return 0;
}
