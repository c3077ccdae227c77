// Fuzzes the rows, blocks and log entries of kept history. The target adds
// valid checksums, so that the input reaches the parsers. An invalid row must
// give DataLoss, and a valid one must be unchanged by encoding and decoding it
// again. After any log entry, the key ranges (regions) of the Policy must be in
// order.

#include <zstd.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "engine/history/blocks.h"
#include "engine/history/check.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::engine::keep {
namespace {

enum class Parser { kRows, kVersions, kJournal, kEntries, kCount };

constexpr size_t kPartBytesMax = 255;
constexpr Revision kCompacted(100);

void CheckRowError(const Status& status) {
  fuzz::CheckError(status, Code::kDataLoss, "kept history");
}

template <typename Record>
void CheckRowRoundTrip(std::string_view row) {
  fuzz::CheckRoundTrip(
      row, [](std::string_view bytes) { return DecodeRow<Record>("", bytes); },
      EncodeRow<Record>);
}

void QueryPolicy(const Policy& policy) {
  for (const std::string_view key : {"", "a", "a/b", "a/bc", "z"}) {
    CHECK(key.starts_with(policy.RuleOf(key).rule.prefix));
    CHECK(policy.FloorOf(key, kCompacted) >= policy.LowestFloor(kCompacted));
  }
  CHECK_LE(policy.Split({}).size(), 2 * policy.regions.size() + 1);
}

// The input has a key and a body for each row.
void TestRows(fuzz::Input* input) {
  TableChecker checker;
  while (!input->empty()) {
    const std::string key = input->Bytes(kPartBytesMax);
    const std::string row = fuzz::WithChecksum(input->Bytes(kPartBytesMax));
    const Status status = checker.Add(key, row);
    CheckRowError(status);
    if (!status.ok() || key.empty()) continue;
    CHECK_LE(HeadOfName(key).size(), key.size());
    if (key[0] == kProgressRow) CheckRowRoundTrip<Progress>(row);
    if (key[0] == kLayoutRow) CheckRowRoundTrip<LayoutRow>(row);
    if (key[0] == kSweepRow) CheckRowRoundTrip<Sweep>(row);
    if (key[0] == kSummaryRow) CheckRowRoundTrip<SummaryRow>(row);
    if (key[0] != kPolicyRow) continue;
    CheckRowRoundTrip<Policy>(row);
    QueryPolicy(DecodeRow<Policy>(key, row).value());
  }
  CheckRowError(checker.Finish());
}

// Builds a block of kept history from the input, which has the number of items,
// the fields that follow the zstd frame, and the items. The fuzzer cannot
// produce valid zstd frames, so this function compresses the items.
std::string BlockRowOf(fuzz::Input* input) {
  static ZSTD_CCtx* const kContext = ZSTD_createCCtx();
  const int64_t count = input->Byte();
  const std::string extension = input->Bytes(kPartBytesMax);
  const std::string_view plain = input->TakeRest();
  std::string frame(ZSTD_compressBound(plain.size()), '\0');
  frame.resize(ZSTD_compressCCtx(kContext, frame.data(), frame.size(),
                                 plain.data(), plain.size(), 1));
  std::string body;
  FieldWriter write(&body);
  write(BlockRow{1, count, Revision(1), plain.size(), frame});
  return fuzz::WithChecksum(body + extension);
}

void TestVersions(const std::string& row) {
  Block<Version> block;
  const Status loaded = block.Load("v", row);
  CheckRowError(loaded);
  CHECK_EQ(block.items().empty(), !loaded.ok());
  if (!loaded.ok()) return;
  const Version& last = block.items().back();
  const std::string key = VersionRowKey(kBaseRun, last.kv.key, last.begin);
  // Do not re-encode a block with an empty key. A store has no such key, so the
  // encoder computes no hash for it.
  if (!block.items()[0].kv.key.empty() && TableChecker().Add(key, row).ok()) {
    static BlockEncoder encoder;
    CHECK_OK(TableChecker().Add(key, encoder.Encode(block.items(), 1).value()));
  }
  const Revision at = last.begin.main;
  block.Narrow(at);
  for (const Version& version : block.items())
    CHECK(version.begin.main <= at && at < version.end.main);
}

void TestJournal(const std::string& row) {
  Block<JournalEntry> block;
  const Status loaded = block.Load("j", row);
  CheckRowError(loaded);
  CHECK_EQ(block.items().empty(), !loaded.ok());
  if (!loaded.ok()) return;
  const auto header = DecodeRow<JournalRow>("j", row).value();
  size_t times = 0;
  header.ForEachTime([&times](Revision, int64_t) { ++times; });
  CHECK_LE(times, row.size());
  CHECK(header.MayHave(WriterHash()) || header.writers.size() < 4);
  const std::string key = JournalRowKey(kJournalRow, block.items().back().id);
  if (!TableChecker().Add(key, row).ok()) return;
  static BlockEncoder encoder;
  CHECK_OK(TableChecker().Add(key, encoder.Encode(block.items()).value()));
}

void TestEntries(fuzz::Input* input) {
  Policy policy;
  // Apply only a few log entries. Each may add 256 key ranges to the policy,
  // and each range slows down all later entries.
  for (int i = 0; i < 8 && !input->empty(); ++i) {
    const std::string entry = fuzz::WithChecksum(input->Bytes(kPartBytesMax));
    CheckRowRoundTrip<KeepChange>(entry);
    const auto change = DecodeRow<KeepChange>("", entry);
    CheckRowError(change.status());
    Policy next = policy;
    const Revision compacted = kCompacted + 10 * int64_t{i};
    if (!change.ok() ||
        !next.Apply(*change, {next.Base(compacted)}, compacted).ok())
      continue;
    policy = std::move(next);
    const auto prefix = [](const Region& region) { return region.rule.prefix; };
    CHECK(std::ranges::adjacent_find(policy.regions, std::greater_equal(),
                                     prefix) == policy.regions.end());
    QueryPolicy(policy);
    CHECK_OK(TableChecker().Add({&kPolicyRow, 1}, EncodeRow(policy)));
  }
}

void TestKept(fuzz::Input input) {
  const auto parser =
      static_cast<Parser>(input.Below(static_cast<int>(Parser::kCount)));
  if (parser == Parser::kRows) TestRows(&input);
  if (parser == Parser::kVersions) TestVersions(BlockRowOf(&input));
  if (parser == Parser::kJournal) TestJournal(BlockRowOf(&input));
  if (parser == Parser::kEntries) TestEntries(&input);
}

// The next three functions build sample inputs, in the formats that the tests
// above parse.
std::string Part(std::string_view bytes) {
  CHECK_LE(bytes.size(), kPartBytesMax);
  return fuzz::SampleFor(bytes.size(), bytes);
}
std::string Body(std::string_view row) {
  return Part(row.substr(sizeof(uint32_t)));
}
std::string BlockInput(const std::string& row) {
  const BlockRow block = DecodeRow<BlockRow>("", row).value();
  std::string plain(block.plain_bytes, '\0');
  ZSTD_decompress(plain.data(), plain.size(), block.frame.data(),
                  block.frame.size());
  const std::string_view extension(block.frame.data() + block.frame.size(),
                                   row.data() + row.size());
  return fuzz::SampleFor(block.count, Part(extension) + plain);
}

std::string EntrySamples(Policy* policy) {
  using enum KeepChange::Kind;
  const KeepRule rule = {"a", Duration(1000), 99};
  const Trim trim = {rule, {Revision(105), 5}};
  std::string entries;
  for (const KeepChange& change : std::vector<KeepChange>{
           {.kind = kAdopt, .adoption = {.rules = {trim}, .changes = 1}},
           {.kind = kSet, .rule = {"a/", Duration(5)}},
           {.kind = kRemove, .rule = {"a/"}},
           {.trims = {trim}, .cuts = {{{rule, {Revision(120)}}, "a/b", true}}},
           {.kind = kPurge, .purged = {"a/c", "a/d"}}}) {
    const Revision compacted = kCompacted + std::ssize(entries) / 2;
    CHECK_OK(policy->Apply(change, {policy->Base(compacted)}, compacted));
    entries += Body(EncodeRow(change));
  }
  return entries;
}

std::vector<std::string> KeptSamples() {
  const ChangeId first = {Revision(2), 0}, second = {Revision(5), 1};
  const KeyValue kv = {"a/b", first.main, first.main, 1, "value", LeaseId(7)};
  const std::vector<Version> versions = {
      {kv, second, {Revision(9)}, {20, "u", "ann"}, 99, true, {30, "", "bob"}},
      {kv, first, second, {10}}};
  const std::vector<JournalEntry> changes = {
      {first, 10, "a/b", true, {1, 2}, kNever},
      {second, 20, "a/c", true, {3, 4}, first.main}};
  BlockEncoder encoder;
  const std::string block = encoder.Encode(versions, 1).value();
  const std::string journal = encoder.Encode(changes).value();
  // This sample has a change so early that its key's computed creation revision
  // is below every valid revision.
  std::string earliest;
  FieldWriter write(&earliest);
  write(UINT64_MAX, 0, 0, std::string_view("a"));
  const std::string life("\0\0\0\1\2\0\1", 7);
  Policy policy;
  const std::string entries = EntrySamples(&policy);

  const std::string block_key = VersionRowKey(3, kv.key, first);
  Progress progress;
  progress.AddBlock(3, DecodeRow<VersionsRow>("", block).value(),
                    std::ssize(block_key) + std::ssize(block));
  progress.AddEpoch({Revision(5), Revision(2), 2});
  progress.losses = {{.keys = {"b", "c"}, .from = Revision(3)}};
  Batch batch;
  PutProgress(progress, &batch);
  std::string table;
  for (const Batch::Change& row : batch.changes())
    table += Part(row.key) + Body(row.value);
  table += Part(block_key) + Body(block);

  const auto row = [](const std::string& key, std::string_view value) {
    return fuzz::SampleFor(Parser::kRows, Part(key) + Body(value));
  };
  Progress overflowing;
  overflowing.usage = {{1, INT64_MAX, 1}, {2, INT64_MAX, 1}};
  return {fuzz::SampleFor(Parser::kRows, table),
          row({kProgressRow}, EncodeRow(overflowing)),
          row("v", EncodeRow(BlockRow{.count = 1, .plain_bytes = 1 << 30})),
          row({kPolicyRow}, EncodeRow(policy)),
          row({kPolicyRow},
              EncodeRow(Policy{{{.rule = {"", Region::kOneKeyAge}}}})),
          row(SweepRowKey(1), EncodeRow(Sweep{.id = 1, .keys = {"a", "b"}})),
          row(JournalRowKey(kJournalRow, second), journal),
          row(JournalRowKey(kSummaryRow, second),
              EncodeRow(SummaryRow{TimeSpan::Of(second.main, 20)})),
          row(RowKeyOf(kMarkRow, "a"), EncodeRow(Mark{"a"})),
          fuzz::SampleFor(Parser::kVersions, BlockInput(block)),
          fuzz::SampleFor(Parser::kJournal, BlockInput(journal)),
          fuzz::SampleFor(Parser::kJournal, "\1" + Part(life) + earliest),
          fuzz::SampleFor(Parser::kEntries, entries)};
}

}  // namespace
}  // namespace strata::engine::keep

namespace strata::fuzz {

std::vector<std::string> Samples() { return engine::keep::KeptSamples(); }

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::engine::keep::TestKept({data, size});
  return 0;
}
