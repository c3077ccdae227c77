// Fuzzes the readers with which a repair finds what is intact in a database
// file, a log and the index files. They skip what is damaged, and
// return rows and entries in order. repair_fuzz.cc runs the whole repair, which
// takes much longer.

#include <string>
#include <vector>

#include "node/repair/identity.h"
#include "node/repair/log_places.h"
#include "node/repair/page_search.h"
#include "node/repair/saved_index.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/damaged_store.h"

namespace strata::node::repair {
namespace {

const std::string kMember = JoinPath(fuzz::kDamagedDirectory, "member");

void ReadLog(const DamagedLog& log) {
  LogIndex last;
  CHECK_OK(log.ForEach(last, "", [&last](const raft::Entry& entry) {
    CHECK_LT(last, entry.index);
    last = entry.index;
    return Status::Ok();
  }));
  const LogPlaces places = LogPlaces::Read(log).value();
  for (const LogPlace& place : places.all()) CHECK_LE(place.index, last);
}

void ReadBuckets(const DamagedFile& file, const FileState& state) {
  for (const auto& [name, bucket] : state.buckets) {
    std::string_view last;
    const auto visit = [&last](const btree::Item& row) {
      CHECK(last < row.key);
      last = row.key;
      RecognizeRow(row);
      return Status::Ok();
    };
    const DamagedFile::Walked walked = file.Walk(bucket, "", visit).value();
    for (size_t i = 1; i < walked.gaps.size(); ++i)
      CHECK(walked.gaps[i - 1].low < walked.gaps[i].low);
  }
}

void ReadIndex(const FileState& state, const RepairOptions& options) {
  SavedIndex index;
  CHECK_OK(index.Open(kMember + "/index", state.index_manifest, options));
  CHECK_OK(index.ForEachChange([&](const engine::KeyRecord& record,
                                   const engine::KeyState& change) {
    return index.IsObsolete(record.key, change.id, state.compacted).status();
  }));
}

void TestReaders(const fuzz::DamagedStore& store) {
  const RepairOptions options = {.env = store.env.get()};
  const DamagedLog log = DamagedLog::Open(kMember + "/wal", &options).value();
  CHECK(!store.intact || log.faults().empty());
  ReadLog(log);
  const auto opened = DamagedFile::Open(fuzz::kDamagedDatabase, &options);
  fuzz::CheckError(opened.status(), Code::kFailedPrecondition, "newer format");
  if (!opened.ok()) return;
  const DamagedFile& file = **opened;
  const FoundPages found = FoundPages::Search(file, options).value();
  CHECK(!store.intact || !found.roots.empty());
  for (const btree::PageId root : found.roots) {
    auto state = FileState::Read(file, {root}, FileState::Origin::kSearch, "");
    CHECK(state.ok() || IsDamage(state.status())) << state.status();
    if (!state.ok()) continue;
    CHECK_OK(state->Check(file));
    ReadBuckets(file, *state);
    ReadIndex(*state, options);
    // The damage may make a cluster member's row invalid. The reader must then
    // report the damage, and not guess the member's identity.
    const Status identity =
        Identity::Read(options.env, kMember + "/snap", file, *state, log)
            .status();
    CHECK(identity.ok() || (!store.intact && IsDamage(identity))) << identity;
  }
}

}  // namespace
}  // namespace strata::node::repair

namespace strata::fuzz {

std::vector<std::string> Samples() { return DamagedStoreSamples(); }

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::node::repair::TestReaders(
      strata::fuzz::MakeDamagedStore({data, size}));
  return 0;
}
