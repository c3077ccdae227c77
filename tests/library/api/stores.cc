#include "tests/library/api/stores.h"

#include <cstdlib>
#include <utility>

#include "base/check.h"
#include "strata/prefixed.h"
#include "tests/library/api/replicas.h"

namespace strata::api_test {

std::string AccessName(const testing::TestParamInfo<Access>& info) {
  return info.param == Access::kDirect     ? "Direct"
         : info.param == Access::kPrefixed ? "Prefixed"
                                           : "Wrapped";
}

const char* Endpoint() { return std::getenv("STRATA_ENDPOINT"); }
bool IsEtcd() { return std::getenv("STRATA_SERVER_IS_ETCD") != nullptr; }

DbKind TestedKind() {
  if (Endpoint() != nullptr) return DbKind::kClient;
  if (std::getenv("STRATA_PEER_URLS") != nullptr) return DbKind::kMember;
  if (std::getenv("STRATA_POSTGRES") != nullptr) return DbKind::kPlugin;
  if (std::getenv("STRATA_SHARED") != nullptr) return DbKind::kShared;
  return DbKind::kLocal;
}

TestStore::TestStore(Access access, DbOptions options)
    : access_(access), options_(std::move(options)) {
  options_.btree.initial_mmap_bytes = 1 << 20;
  options_.on_fatal = [](const Status&) {};
  Open();
  if (IsLocal() && access != Access::kPrefixed) return;
  for (const LeaseId id : base_->ListLeases().value()) {
    base_->RevokeLease(id).IgnoreError();  // it may just have expired
  }
  CHECK_OK(base_->Put("p", "so that the delete makes a revision"));
  CHECK_OK(base_->Write(WriteBatch().DeletePrefix("")));
  if (access == Access::kPrefixed) {
    // Neighbors of the prefix, which must stay invisible.
    CHECK_OK(base_->Write(
        WriteBatch().Put("p", "below").Put("p/", "at").Put("p0", "above")));
  }
  CHECK_OK(base_->Compact(base_->revision()));
}

TestStore::~TestStore() {
  wrapper_ = nullptr;
  if (!IsLocal() && !IsClient()) Replicas::Get()->Return(std::move(base_));
}

Db* TestStore::other() {
  if (IsLocal()) return db();
  if (other_ == nullptr) {
    if (IsClient()) other_client_ = Client::Connect(Endpoint()).value();
    other_ =
        Prefixed(IsClient() ? other_client_.get() : Replicas::Get()->other(),
                 access_ == Access::kPrefixed ? kPrefix : "");
  }
  return other_.get();
}

void TestStore::Open() {
  if (IsClient()) {
    std::unique_ptr<Client> client = Client::Connect(Endpoint()).value();
    if (access_ == Access::kWrapped) wrapper_ = client->With({});
    base_ = std::move(client);
  } else {
    options_.env = env_.get();
    base_ = IsLocal() ? Db::Open("store", options_).value()
                      : Replicas::Get()->Take();
    if (access_ == Access::kWrapped) {
      wrapper_ = std::make_unique<MinimalDb>(base_.get());
    }
  }
  if (access_ == Access::kPrefixed) wrapper_ = Prefixed(base_.get(), kPrefix);
}

void TestStore::Destroy() {
  wrapper_ = nullptr;
  base_ = nullptr;
}

void TestStore::Reopen() {
  CHECK_OK(Close());
  Destroy();
  Open();
}

void TestStore::ReopenAfter(const PowerLoss& loss) {
  std::unique_ptr<FakeEnv> after = env_->AfterPowerLoss(loss);
  Destroy();
  env_ = std::move(after);
  Open();
}

std::unique_ptr<Db> TestStore::OpenReadOnly() const {
  return Db::Open("store", {.env = env_.get(), .read_only = true}).value();
}

std::string Text(const KeyValue& kv) {
  return std::string(kv.key).append("=").append(kv.value);
}

std::string Text(const StatusOr<std::optional<Record>>& record) {
  if (!record.ok()) return std::string(CodeName(record.status().code()));
  return record->has_value() ? Text(***record) : "(none)";
}

std::string Text(const WatchedChange& change) {
  std::string text = change.is_delete ? std::string(change.kv->key) + " deleted"
                                      : Text(*change.kv);
  if (change.prev) text += " (was " + std::string((*change.prev)->value) + ")";
  return text;
}

void ApiTest::Fill(int count, std::string_view value) {
  WriteBatch batch;
  for (int i = 0; i < count; ++i) {
    batch.Put(Key(i), value);
    if (batch.size() == 100 || batch.bytes() > 500'000 || i == count - 1) {
      CHECK_OK(db_->Write(batch));
      batch.Clear();
    }
  }
}

}  // namespace strata::api_test
