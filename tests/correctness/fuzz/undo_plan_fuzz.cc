// Fuzzes the plan files of `stratactl undo`. The input has the checkpoint, the
// header and the changes, which get valid checksums. An error names the file,
// and a change that was read can be written and read again.

#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "cmd/ctl/undo/plan.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::ctl::undo {
namespace {

constexpr char kPath[] = "saved.plan";
constexpr std::string_view kMagic = "strata undo 1\n";
constexpr uint64_t kHeaderOffset = 512;
constexpr size_t kRecordBytesMax = 255;
constexpr FakeEnvOptions kSmallDisk = {.file_bytes_max = 1 << 20};

// Writes a plan file from the input. The first two numbers of the plan's
// checkpoint are file offsets. The input gives them as differences from the
// correct offsets, so that they stay valid when the fuzzer resizes a record.
void WritePlan(fuzz::Input* input, File* file) {
  std::string checkpoint = input->Bytes(kRecordBytesMax);
  ChangeWriter records(file, kHeaderOffset);
  CHECK_OK(records.AddRecord(input->Bytes(kRecordBytesMax)));
  const uint64_t first_change = records.end();
  while (!input->empty())
    CHECK_OK(records.AddRecord(input->Bytes(kRecordBytesMax)));
  CHECK_OK(records.Flush());
  if (checkpoint.size() >= 2 * sizeof(uint64_t)) {
    char* const end = checkpoint.data();
    char* const next = end + sizeof(uint64_t);
    StoreLittle64(end, LoadLittle64(end) + records.end());
    StoreLittle64(next, LoadLittle64(next) + first_change);
  }
  CHECK_OK(file->WriteAt(0, kMagic));
  ChangeWriter first_sector(file, kMagic.size());
  CHECK_OK(first_sector.AddRecord(checkpoint));
  CHECK_OK(first_sector.Flush());
}

Status CopyPlan(Env* env, const std::string& from, const std::string& to) {
  ASSIGN_OR_RETURN(const auto plan, Plan::Open(env, from));
  const auto copy = [&plan](ChangeWriter* writer) -> Status {
    for (ChangeReader reader = plan->Remaining(); !reader.done();) {
      ASSIGN_OR_RETURN(const Change change, reader.Next());
      CHECK(!change.key.empty());
      CHECK_LE(reader.offset(), plan->end());
      RETURN_IF_ERROR(writer->Add(change));
    }
    return Status::Ok();
  };
  return Plan::Create(env, to, plan->header(), copy).status();
}

void TestPlan(fuzz::Input input) {
  FakeEnv env(kSmallDisk);
  WritePlan(&input, env.Open(kPath, OpenMode::kCreate).value().get());
  const Status status = CopyPlan(&env, kPath, "second");
  fuzz::CheckError(status, Code::kDataLoss, kPath);
  if (!status.ok()) return;
  CHECK_OK(CopyPlan(&env, "second", "third"));
  CHECK(ReadFile(&env, "second", 1 << 20).value() ==
        ReadFile(&env, "third", 1 << 20).value());
}

std::string PlanSample() {
  const PlanHeader header = {.cluster_id = 1,
                             .target = 5,
                             .revision = 9,
                             .arguments = "--prefix a",
                             .warnings = {"a warning"},
                             .by = "ann",
                             .keep_new = true,
                             .ranges = {{"a", "b"}}};
  const auto fill = [](ChangeWriter* writer) {
    CHECK_OK(writer->Add({.key = "a", .value = "1", .lease = 7, .guard = 8}));
    return writer->Add({.action = Action::kDelete,
                        .key = "a/b",
                        .deadline = 99,
                        .alone = true,
                        .pause = true,
                        .revives = true,
                        .owner_keys = {"c", "d"}});
  };
  FakeEnv env(kSmallDisk);
  const uint64_t end = Plan::Create(&env, kPath, header, fill).value()->end();
  const auto file = env.Open(kPath, OpenMode::kReadOnly).value();
  std::string sample = fuzz::SampleFor(64, std::string(64, '\0'));
  for (ChangeReader reader(file.get(), kHeaderOffset, end); !reader.done();) {
    const std::string_view record = reader.NextRecord().value();
    sample += fuzz::SampleFor(record.size(), record);
  }
  return sample;
}

}  // namespace
}  // namespace strata::ctl::undo

namespace strata::fuzz {

std::vector<std::string> Samples() { return {ctl::undo::PlanSample()}; }

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::ctl::undo::TestPlan({data, size});
  return 0;
}
