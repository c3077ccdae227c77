// Fails the first, second, ... nth allocation, open, thread creation or mapping
// of a scenario, once and persistently, each time in a new process.
//
// STRATA_FAULT_POINTS limits the values of n per test, which are then spread
// evenly. STRATA_FAULT_AT runs one value.
#include <sys/mman.h>

#include <array>
#include <atomic>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <memory>
#include <string>
#include <tuple>
#include <utility>

#include "gtest/gtest.h"
#include "strata/client.h"
#include "strata/db.h"
#include "strata/member.h"
#include "tests/correctness/plants/planted.h"
#include "tests/library/host/faults.h"
#include "tests/library/host/process.h"

namespace strata::host_test {
namespace {

enum class Kind { kNewDb, kDb, kLevelDb, kReadOnly, kShared, kMember, kClient };

constexpr int kHangSeconds = 60;
constexpr size_t kConcurrentRuns = 8;  // they mostly wait
constexpr std::string_view kValue =
    "a value that is too long for a short string";

int64_t Setting(const char* name, int64_t otherwise) {
  const char* const text = std::getenv(name);
  return text == nullptr ? otherwise : std::stoll(text);
}

// A shortage must not be treated as a full or damaged disk.
class DiskAlarmLog final : public Logger {
 public:
  bool Enabled(LogLevel level) const override {
    return level >= LogLevel::kWarn;
  }
  void Log(LogLevel, std::string_view message,
           std::initializer_list<LogField>) override {
    for (const char* alarm : {"space is low", "is full", "alarm", "damaged"}) {
      if (message.find(alarm) == message.npos) continue;
      EndShortage();
      ADD_FAILURE() << message;
    }
  }
};

// The constructor prepares all arguments, so that only the library allocates
// during the shortage.
class Scenario {
 public:
  Scenario(Kind kind, pid_t server)
      : kind_(kind), endpoint_(MemberOf(server).client_url) {
    for (size_t i = 0; i < keys_.size(); ++i)
      keys_[i] = prefix_ + std::to_string(i);
    batch_.Put(keys_[kFirstOfBatch], kValue).Put(keys_[kSecondOfBatch], kValue);
    if (kind == Kind::kNewDb || kind == Kind::kClient) return;
    MemberOptions options = Options();
    options.db.read_only = false;
    // Refresh must have the log of a live writer to replay.
    options.db.batch_interval = std::chrono::hours(1);
    writer_ = Open(std::move(options)).value();
    acknowledged_[kOld] = writer_->Put(keys_[kOld], kValue).ok();
    if (kind != Kind::kReadOnly) writer_.reset();
  }
  ~Scenario() {
    writer_.reset();
    std::filesystem::remove_all(directory_);
    std::filesystem::remove(snapshot_);
  }

  // Returns the number of requests for the resource.
  int64_t Run(const Fault& fault, bool close_in_shortage) {
    MemberOptions options = Options();
    BeginShortage(fault);
    auto db = Open(std::move(options));
    if (Note(db)) Use(db->get());
    if (db.ok() && (close_in_shortage || errors_ == 0)) {
      Note((*db)->Close());
      db->reset();
    }
    const int64_t requests = EndShortage();
    EXPECT_TRUE(errors_ == 0 || requests >= fault.nth);
    if (db.ok() && *db != nullptr) {
      // Another thread's exception may not have reached its handler yet.
      Status checked = Check(db->get());
      if (!checked.ok() && fault.resource == Resource::kMemoryThrowing)
        checked = Check(db->get());
      EXPECT_EQ(checked, Status::Ok());
      Note((*db)->Close());
    }
    db = Open(Options());
    EXPECT_EQ(db.status(), Status::Ok());
    if (!db.ok()) return requests;
    EXPECT_EQ(Check(db->get()), Status::Ok());
    EXPECT_EQ((*db)->Close(), Status::Ok());
    EXPECT_EQ(callbacks_due_, 0);
    return requests;
  }

 private:
  enum Key {
    kOld,
    kPut,
    kFirstOfBatch,
    kSecondOfBatch,
    kLeased,
    kUnsynced,
    kKeys
  };

  MemberOptions Options() {
    MemberOptions options = MemberOf(getpid());
    options.db.read_only = kind_ == Kind::kReadOnly;
    options.db.logger = &log_;
    options.db.shared = kind_ == Kind::kShared;
    if (kind_ == Kind::kLevelDb) options.db.backend = BackendKind::kLevelDb;
    if (kind_ == Kind::kDb) options.db.auto_compaction.keep_revisions = 100;
    return options;
  }

  template <typename T>
  static StatusOr<std::unique_ptr<Db>> AsDb(StatusOr<std::unique_ptr<T>> db) {
    if (!db.ok()) return Status(db.status().code(), "");
    return *std::move(db);
  }
  StatusOr<std::unique_ptr<Db>> Open(MemberOptions options) {
    if (kind_ == Kind::kClient) return AsDb(Client::Connect(endpoint_));
    if (kind_ == Kind::kMember)
      return AsDb(Member::Start(directory_, std::move(options)));
    return Db::Open(directory_, std::move(options.db));
  }

  // A shortage must not be reported as damage, a missing store or the like.
  bool Note(const Status& status) {
    if (status.ok()) return true;
    ++errors_;
    if (status.code() != Code::kResourceExhausted &&
        status.code() != Code::kUnavailable &&
        status.code() != Code::kDeadlineExceeded) {
      EndShortage();
      ADD_FAILURE() << status;
    }
    return false;
  }
  template <typename T>
  bool Note(const StatusOr<T>& result) {
    return Note(result.status());
  }

  void Use(Db* db) {
    if (kind_ == Kind::kReadOnly) {
      Note(writer_->Put(keys_[kPut], kValue));
      Note(db->Refresh());
      return Read(db);
    }
    auto watch = db->Watch({.range = {.key = keys_[kPut]}});
    if (!Note(watch)) return;
    acknowledged_[kPut] = Note(db->Put(keys_[kPut], kValue));
    acknowledged_[kFirstOfBatch] = Note(db->Write(batch_));
    if (errors_ > 0) return;
    const auto seen = (*watch)->Next(Duration::max());
    EXPECT_TRUE(!Note(seen) || (*seen)->changes.size() == 1);
    // A limit in base/host/README.md: LevelDB keeps its mutex locked after an
    // exception, so the watch's thread could block the reads below.
    if (kind_ == Kind::kLevelDb) watch->reset();
    const auto lease = db->GrantLease(600);
    if (!Note(lease) || !Note(db->KeepLeaseAlive(*lease))) return;
    acknowledged_[kLeased] = Note(
        db->Put({.key = keys_[kLeased], .value = kValue, .lease = *lease}));
    acknowledged_[kUnsynced] =
        Note(db->Put(keys_[kUnsynced], kValue, {.sync = false}));
    if (errors_ == 0) Read(db);
    if (errors_ > 0 || !Note(db->Snapshot(snapshot_))) return;
    if (kind_ == Kind::kClient) {
      ++callbacks_due_;
      static_cast<Client*>(db)->KeepLeaseAlive(
          *lease, [this](const auto&) { --callbacks_due_; });
    } else if (Note(db->Compact(Revision(3)))) {
      Note(db->Shrink());
    }
  }

  void Read(Db* db) {
    const std::string& key = keys_[acknowledged_[kOld] ? kOld : kPut];
    const auto got = db->Get(key);
    if (!Note(got)) return;
    EXPECT_TRUE(got->has_value() && (**got)->value == kValue);
    Iterator all = db->NewIterator({.prefix = prefix_});
    bool found = false;
    for (const KeyValue& kv : all) found |= kv.key == key;
    EXPECT_TRUE(!Note(all.status()) || found);
    const Revision written = (**got)->mod_revision;
    const auto changes = db->Changes({.after = written - 1, .until = written});
    EXPECT_TRUE(!Note(changes.status()) || changes->kv->key == key);
  }

  Status Check(Db* db) {
    if (kind_ != Kind::kReadOnly) {
      STRATA_RETURN_IF_ERROR(db->Put("after", kValue).status());
    }
    std::array<bool, kKeys> present = {};
    for (size_t i = 0; i < keys_.size(); ++i) {
      const auto got = db->Get(keys_[i]);
      STRATA_RETURN_IF_ERROR(got.status());
      present[i] = got->has_value();
      EXPECT_TRUE(present[i] ? (**got)->value == kValue && (**got)->version == 1
                             : !acknowledged_[i])
          << keys_[i];
    }
    EXPECT_EQ(present[kFirstOfBatch], present[kSecondOfBatch]);
    return Status::Ok();
  }

  const Kind kind_;
  const std::string endpoint_;
  const std::string prefix_ = std::to_string(getpid()) + "-";
  const std::string directory_ = testing::TempDir() + prefix_ + "store";
  const std::string snapshot_ = directory_ + ".snapshot";
  std::array<std::string, kKeys> keys_;
  std::array<bool, kKeys> acknowledged_ = {};
  DiskAlarmLog log_;
  std::unique_ptr<Db> writer_;
  WriteBatch batch_;
  int errors_ = 0;
  std::atomic<int> callbacks_due_ = 0;
};

class ShortageTest
    : public testing::TestWithParam<std::tuple<Kind, Resource, bool>> {
 protected:
  ShortageTest() {
    if (kind_ != Kind::kClient) return;
    server_ = Spawn([] {
      const auto member =
          Member::Start(testing::TempDir() + std::to_string(getpid()),
                        MemberOf(getpid()))
              .value();
      pause();
    });
  }
  ~ShortageTest() override {
    if (server_ != 0 && kill(server_, SIGKILL) == 0) Join(server_);
    munmap(requests_, sizeof(*requests_));
  }

  pid_t Start(int64_t nth) {
    return Spawn([&] {
      alarm(kHangSeconds);
      const Fault fault = {std::get<Resource>(GetParam()),
                           std::get<bool>(GetParam()), nth};
      *requests_ = Scenario(kind_, server_)
                       .Run(fault, /*close_in_shortage=*/nth % 2 == 0);
    });
  }

  const Kind kind_ = std::get<Kind>(GetParam());
  pid_t server_ = 0;
  int64_t* const requests_ = static_cast<int64_t*>(
      mmap(nullptr, sizeof(int64_t), PROT_READ | PROT_WRITE,
           MAP_SHARED | MAP_ANONYMOUS, -1, 0));
};

TEST_P(ShortageTest, IsAnErrorThatPasses) {
  ASSERT_EQ(Join(Start(Setting("STRATA_FAULT_AT", INT64_MAX))), 0);
  if (Setting("STRATA_FAULT_AT", 0) != 0) return;
  const int64_t requests = *requests_;
  const int64_t points = std::min(requests, Setting("STRATA_FAULT_POINTS", 8));
  std::printf("failing %ld of %ld requests\n", points, requests);
  std::deque<std::pair<int64_t, pid_t>> running;
  for (int64_t point = 0; point < points || !running.empty();) {
    if (point < points && running.size() < kConcurrentRuns) {
      const int64_t nth = 1 + (2 * point++ + 1) * requests / (2 * points);
      running.emplace_back(nth, Start(nth));
      continue;
    }
    const auto [nth, child] = running.front();
    running.pop_front();
    const int status = Join(child);
    EXPECT_TRUE(status == 0)
        << "STRATA_FAULT_AT=" << nth << ": wait status " << status;
  }
}

TEST(ShortageScenarioTest, FindsAnInjectedBug) {
  // Close cannot start its thread, which is the last but one.
  const auto run = [] {
    close(STDOUT_FILENO);
    Fault fault = {.resource = Resource::kThread, .persistent = true};
    fault.nth = Scenario(Kind::kNewDb, 0).Run(fault, true) - 1;
    Scenario(Kind::kNewDb, 0).Run(fault, /*close_in_shortage=*/true);
  };
  EXPECT_EQ(Join(Spawn(run)), 0);
  const planted::Scope bug("host/keep_locks");
  EXPECT_NE(Join(Spawn(run)), 0);
}

std::string NameOf(
    const testing::TestParamInfo<ShortageTest::ParamType>& info) {
  constexpr std::array kKinds = {"NewDb",  "Db",     "LevelDb", "ReadOnly",
                                 "Shared", "Member", "Client"};
  constexpr std::array kResources = {"Memory",     "Throwing", "Http2",
                                     "Descriptor", "Thread",   "Mapping"};
  const auto [kind, resource, persistent] = info.param;
  return std::string(kKinds[static_cast<int>(kind)]) + "_" +
         kResources[static_cast<int>(resource)] +
         (persistent ? "_Persistent" : "_Once");
}

INSTANTIATE_TEST_SUITE_P(
    All, ShortageTest,
    testing::Combine(testing::Values(Kind::kNewDb, Kind::kDb, Kind::kLevelDb,
                                     Kind::kReadOnly, Kind::kShared,
                                     Kind::kMember, Kind::kClient),
                     testing::Values(Resource::kMemory,
                                     Resource::kMemoryThrowing,
                                     Resource::kDescriptor, Resource::kThread,
                                     Resource::kMapping),
                     testing::Bool()),
    NameOf);

INSTANTIATE_TEST_SUITE_P(
    Network, ShortageTest,
    testing::Combine(testing::Values(Kind::kClient),
                     testing::Values(Resource::kHttp2Memory), testing::Bool()),
    NameOf);

}  // namespace
}  // namespace strata::host_test
