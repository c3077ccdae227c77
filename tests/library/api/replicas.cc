#include "tests/library/api/replicas.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <map>
#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "strata/member.h"
#include "strata/postgres.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

std::unique_ptr<Replicas> shared_replicas;

class CloseReplicas : public testing::Environment {
 public:
  void TearDown() override { shared_replicas = nullptr; }
};
const auto* const kCloseReplicas =
    testing::AddGlobalTestEnvironment(new CloseReplicas);

}  // namespace

Replicas* Replicas::Get() {
  if (shared_replicas == nullptr) shared_replicas.reset(new Replicas);
  return shared_replicas.get();
}

Replicas::Replicas() {
  if (TestedKind() == DbKind::kMember) {
    peer_urls_ = Split(std::getenv("STRATA_PEER_URLS"), ',');
  }
  dbs_.resize(peer_urls_.empty() ? 2 : peer_urls_.size());
}

std::unique_ptr<Db> Replicas::Open(size_t number) const {
  if (TestedKind() == DbKind::kShared) {
    return Db::Open(testing::TempDir() + "/shared", {.shared = true}).value();
  }
  const std::string name = "m" + std::to_string(number);
  const std::string directory = testing::TempDir() + "/" + name;
  if (peer_urls_.empty()) {
    const auto log = NewPostgresReplication(std::getenv("STRATA_POSTGRES"));
    return Db::Open(directory, {.replication = log}).value();
  }
  std::map<std::string, std::string> peers;
  for (size_t i = 0; i < peer_urls_.size(); ++i) {
    peers["m" + std::to_string(i)] = peer_urls_[i];
  }
  return Member::Start(directory, {.name = name, .peers = peers}).value();
}

std::unique_ptr<Db> Replicas::Take() {
  for (size_t i = 0; i < dbs_.size(); ++i) {
    if (dbs_[i] == nullptr) dbs_[i] = Open(i);
  }
  for (size_t i = 0; i < peer_urls_.size(); ++i) {
    auto* const member = static_cast<Member*>(dbs_[i].get());
    CHECK_OK(member->WaitReady(std::chrono::seconds(60)));
    if (member->leadership().is_self) other_ = i;
  }
  return std::move(dbs_[lent()]);
}

void Replicas::Return(std::unique_ptr<Db> db) {
  if (db != nullptr && !db->closed()) dbs_[lent()] = std::move(db);
}

}  // namespace strata::api_test
