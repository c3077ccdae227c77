#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "base/testing/fake_env.h"
#include "strata/client.h"
#include "strata/db.h"
#include "tests/harness/eventually.h"

// The stores on which the tests of this folder run.
namespace strata::api_test {

// The environment chooses the kind of Db for the whole program.
enum class DbKind {
  kLocal,   // the default
  kMember,  // STRATA_PEER_URLS: a follower among three members with these URLs
  kPlugin,  // STRATA_POSTGRES: one of two instances on this database
  kShared,  // STRATA_SHARED: one of two Dbs that share a directory
  kClient,  // STRATA_ENDPOINT: a client of this server
};
DbKind TestedKind();
inline bool IsLocal() { return TestedKind() == DbKind::kLocal; }
inline bool IsClient() { return TestedKind() == DbKind::kClient; }

// How a test reaches the store.
enum class Access {
  kDirect,
  kPrefixed,
  // Client::With, or else a subclass with only the pure virtual methods.
  kWrapped,
};
inline constexpr Access kAccesses[] = {Access::kDirect, Access::kPrefixed,
                                       Access::kWrapped};
inline constexpr std::string_view kPrefix = "p/";  // of kPrefixed
std::string AccessName(const testing::TestParamInfo<Access>& info);

// REQUIRES: IsClient()
const char* Endpoint();
// Whether that server is etcd: STRATA_SERVER_IS_ETCD.
bool IsEtcd();

// Implements only what a subclass of Db must, by calling another Db.
class MinimalDb : public Db {
 public:
  explicit MinimalDb(Db* db) : db_(db) {}

  using Db::Put;
  StatusOr<PutResult> Put(const PutRequest& request) override {
    return db_->Put(request);
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    return db_->Range(request);
  }
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override {
    return db_->DeleteRange(request);
  }
  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    return db_->Txn(request);
  }
  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override {
    return db_->GrantLease(ttl_seconds, id);
  }
  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override {
    return db_->KeepLeaseAlive(id);
  }
  Status RevokeLease(LeaseId id) override { return db_->RevokeLease(id); }
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override {
    return db_->GetLease(id);
  }
  StatusOr<std::vector<LeaseId>> ListLeases() const override {
    return db_->ListLeases();
  }
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override {
    return db_->Watch(request);
  }
  Status Compact(Revision revision) override { return db_->Compact(revision); }
  Status Snapshot(const std::string& path) override {
    return db_->Snapshot(path);
  }
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override {
    return db_->Shrink(std::move(progress));
  }
  Revision revision() const override { return db_->revision(); }
  Status Close() override { return Status::Ok(); }

 private:
  Db* const db_;
};

// A store in which the test sees no key, lease or history at first.
class TestStore {
 public:
  // `options` apply to a local store, which is on a fake disk.
  explicit TestStore(Access access, DbOptions options = {});
  ~TestStore();

  Db* db() const { return wrapper_ != nullptr ? wrapper_.get() : base_.get(); }
  // The same keys through another member, instance or connection, if this kind
  // of Db has one.
  Db* other();
  FakeEnv* env() const { return env_.get(); }
  // Whether views hold their revision against compaction.
  bool holds_revisions() const {
    return !IsClient() && access_ != Access::kWrapped;
  }

  Status Close() { return base_->Close(); }
  void Destroy();
  // These REQUIRE a local store.
  void Reopen();
  void ReopenAfter(const PowerLoss& loss);
  // Destroy the result before the store is reopened.
  std::unique_ptr<Db> OpenReadOnly() const;

 private:
  void Open();

  const Access access_;
  DbOptions options_;
  std::unique_ptr<FakeEnv> env_ = std::make_unique<FakeEnv>();
  std::unique_ptr<Db> base_;
  std::unique_ptr<Db> wrapper_;
  std::unique_ptr<Db> other_client_;
  std::unique_ptr<Db> other_;
};

// "key=value", or "(none)".
std::string Text(const KeyValue& kv);
std::string Text(const StatusOr<std::optional<Record>>& record);
// "key=value" or "key deleted", then " (was value)".
std::string Text(const WatchedChange& change);

// The elements of a range, separated by commas.
template <typename Range>
std::string Join(Range&& range) {
  std::string text;
  for (const auto& each : range)
    text += (text.empty() ? "" : ", ") + Text(each);
  return text;
}

class ApiTest : public testing::TestWithParam<Access> {
 protected:
  Revision Put(std::string_view key, std::string_view value) {
    return db_->Put(key, value).value().revision;
  }
  Revision Delete(std::string_view key) {
    return db_->Delete(key).value().revision;
  }
  // Writes Key(0) to Key(count - 1).
  void Fill(int count, std::string_view value);
  static std::string Key(int i) { return "k" + std::to_string(100'000 + i); }

  TestStore store_{GetParam()};
  Db* const db_ = store_.db();
};

}  // namespace strata::api_test
