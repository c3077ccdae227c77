#include "bench/engines/suite_data.h"

#include <cstdio>
#include <numeric>
#include <utility>

#include "base/random.h"
#include "bench/workloads/dataset.h"

namespace strata::bench {
namespace {

// A namespace has 50 deployments of 20 pods. The zeros take their numbers.
constexpr std::string_view kPodName =
    "/registry/pods/production-payments-team-00000/"
    "checkout-service-backend-deployment-7d9f8b6c5d00-x4k00";
static_assert(kPodName.size() == 100);
constexpr size_t kNamespaceEnd = kPodName.rfind('/');
constexpr size_t kDeploymentEnd = kPodName.rfind('-');

void WriteDigitsBefore(char* end, uint64_t number) {
  for (; number != 0; number /= 10)
    *--end = static_cast<char>('0' + number % 10);
}

void AppendJsonRecord(Random* random, std::string* out) {
  constexpr const char* kStates[] = {"pending", "running", "succeeded",
                                     "failed"};
  const auto below = [random](uint32_t bound) {
    return static_cast<unsigned>(random->Below(bound));
  };
  char token[9];
  std::snprintf(token, sizeof token, "%08x", below(UINT32_MAX));
  out->append(R"({"id":)").append(std::to_string(below(UINT32_MAX)));
  out->append(R"(,"owner":"team-)").append(std::to_string(below(200)));
  out->append(R"(","state":")").append(kStates[below(4)]);
  out->append(R"(","attempts":)").append(std::to_string(below(5)));
  out->append(R"(,"token":")").append(token).append(R"(","updated":)");
  out->append(std::to_string(1'700'000'000 + below(9'000'000))).append("}");
}

}  // namespace

std::string MakeValuePool(uint64_t bytes, std::optional<double> compressibility,
                          uint64_t seed) {
  std::string pool;
  if (compressibility.has_value()) {
    Dataset({.value_bytes = bytes, .compressibility = *compressibility}, seed)
        .MakeValue(0, 0, &pool);
    return pool;
  }
  Random random(seed);
  while (pool.size() < bytes) AppendJsonRecord(&random, &pool);
  return pool;
}

SuiteData::SuiteData(const DataShape& shape, std::string_view pool,
                     uint64_t seed)
    : shape_(shape), pool_(pool), numbers_(shape.keys), positions_(shape.keys) {
  std::iota(numbers_.begin(), numbers_.end(), 0);
  Random random(seed);
  for (uint64_t left = shape.keys; shape.shuffled && left > 1; --left) {
    std::swap(numbers_[left - 1], numbers_[random.Below(left)]);
  }
  for (uint64_t i = 0; i < shape.keys; ++i) positions_[numbers_[i]] = i;
}

void SuiteData::MakeKey(uint64_t number, std::string* key) const {
  if (shape_.pod_names) {
    key->assign(kPodName);
    WriteDigitsBefore(key->data() + kNamespaceEnd, number / 1000);
    WriteDigitsBefore(key->data() + kDeploymentEnd, number % 1000 / 20);
    number %= 20;
  } else {
    key->assign(shape_.key_bytes, '0');
  }
  WriteDigitsBefore(key->data() + key->size(), number);
}

std::string_view SuiteData::ValueAt(uint64_t position, uint32_t version) const {
  // A large prime, so that the versions of a key have nothing in common.
  constexpr uint64_t kVersionStride = 15'485'863;
  const uint64_t bytes = shape_.value_bytes;
  return pool_.substr(
      (position * bytes + version * kVersionStride) % (pool_.size() - bytes),
      bytes);
}

}  // namespace strata::bench
