#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <zlib.h>

#include <algorithm>
#include <cmath>
#include <numeric>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "bench/workloads/dataset.h"
#include "bench/workloads/distributions.h"
#include "bench/workloads/workload_file.h"

namespace strata::bench {
namespace {

constexpr uint64_t kDrawnKeys = 200;
// Pearson's statistic exceeds this with probability 0.001, for 200 categories.
constexpr double kChiSquareLimit = 266.4;

std::vector<double> Draw(Distribution distribution, uint64_t inserted = 0) {
  KeyChooser chooser(distribution, kDrawnKeys - inserted, /*seed=*/7);
  Random random(1);
  std::vector<double> counts(kDrawnKeys);
  for (int i = 0; i < 200'000; ++i)
    ++counts.at(chooser.Next(0, inserted, &random));
  return counts;
}

// Against weights of 1 / (index + 1)^exponent.
double ChiSquare(const std::vector<double>& counts, double exponent) {
  std::vector<double> weights(counts.size());
  for (size_t i = 0; i < counts.size(); ++i)
    weights[i] = std::pow(i + 1, -exponent);
  const double scale = std::accumulate(counts.begin(), counts.end(), 0.0) /
                       std::accumulate(weights.begin(), weights.end(), 0.0);
  double sum = 0;
  for (size_t i = 0; i < counts.size(); ++i) {
    sum += std::pow(counts[i] - weights[i] * scale, 2) / (weights[i] * scale);
  }
  return sum;
}

TEST(Distributions, UniformPassesAChiSquareTest) {
  const std::vector<double> counts = Draw(Distribution::kUniform, 50);
  EXPECT_LT(ChiSquare(counts, 0), kChiSquareLimit);
  EXPECT_GT(ChiSquare(counts, 0.05), kChiSquareLimit);
}

TEST(Distributions, ZipfianPassesAChiSquareTestAndIsScattered) {
  const std::vector<double> counts = Draw(Distribution::kZipfian);
  const Permutation key_of_rank(kDrawnKeys, /*seed=*/7);
  std::vector<double> by_rank(kDrawnKeys);
  for (uint64_t i = 0; i < kDrawnKeys; ++i) by_rank[i] = counts[key_of_rank(i)];
  EXPECT_LT(ChiSquare(by_rank, 0.99), kChiSquareLimit);
  EXPECT_GT(ChiSquare(by_rank, 0.95), kChiSquareLimit);
  EXPECT_GT(ChiSquare(counts, 0.99), kChiSquareLimit);
}

TEST(Distributions, LatestIsZipfianFromTheNewestKey) {
  std::vector<double> counts = Draw(Distribution::kLatest, 50);
  std::reverse(counts.begin(), counts.end());
  EXPECT_LT(ChiSquare(counts, 0.99), kChiSquareLimit);
  EXPECT_GT(ChiSquare(counts, 1.03), kChiSquareLimit);
}

TEST(Distributions, APermutationHasEachNumberOnceInNoOrder) {
  for (const uint64_t size : {1, 2, 3, 64, 1000, 4097}) {
    const Permutation permutation(size, size);
    std::set<uint64_t> seen;
    double rises = 0;
    for (uint64_t i = 0; i < size; ++i) {
      seen.insert(permutation(i));
      if (i > 0 && permutation(i) > permutation(i - 1)) ++rises;
    }
    EXPECT_EQ(seen.size(), size);
    EXPECT_EQ(*seen.rbegin(), size - 1);
    EXPECT_NEAR(rises, size / 2.0, 2 * std::sqrt(size));
  }
}

TEST(Dataset, ValuesCompressAsStated) {
  for (const double compressibility : {0.0, 0.5, 0.9}) {
    const Dataset dataset(
        {.value_bytes = 1000, .compressibility = compressibility}, 1);
    std::string block, value;
    for (uint32_t key = 0; key < 16; ++key) {
      dataset.MakeValue(key, 1, &value);
      block += value;
    }
    std::vector<Bytef> packed(2 * block.size());
    uLongf size = packed.size();
    ASSERT_EQ(
        compress(packed.data(), &size,
                 reinterpret_cast<const Bytef*>(block.data()), block.size()),
        Z_OK);
    // Deflate spends about five bytes to encode each repetition.
    EXPECT_NEAR(1 - size / 16'000.0, compressibility, 0.08);
  }
}

std::string Described(const std::string& file) {
  auto spec = ParseWorkloadFile(file, "mine");
  if (!spec.ok()) return spec.status().message();
  spec->concurrency = 1;
  const Status valid = ValidateWorkload(*spec);
  return valid.ok() ? DescribeWorkload(*spec) : valid.message();
}

TEST(WorkloadFile, AcceptsManySpellings) {
  for (const char* const file :
       {"keys: 250000\nvalue-size: 1000\ndistribution: zipfian\n"
        "read: 0.9\nupdate: 0.1\n",
        "\xef\xbb\xbf# mine\r\nKeys: 250,000\r\nvalue_size: 1 KB\r\n"
        "Distribution: Zipfian\r\nread: 90 %\r\nupdate: 10%  # few\r\n",
        "read: 90\nupdate: 10\nkeys: 250k\nbase: ycsb-d\ndistribution: zipfian",
        R"({"base": "ycsb-a", "keys": 2.5e5, "read": 0.9, "update": 0.1})",
        "# YCSB: core\nrecordcount=250000\nworkload=site.ycsb.CoreWorkload\n"
        "readallfields=true\nreadproportion = 0.9\nupdateproportion=0.1\n"
        "scanproportion=0\nrequestdistribution=zipfian\n"}) {
    EXPECT_EQ(Described(file),
              "90% read, 10% update; zipfian; 250,000 keys of 16 B, values of "
              "1,000 B, 50% compressible; 1 in flight")
        << file;
  }
}

TEST(WorkloadFile, AnotherMixDoesNotWaitForAFillToEnd) {
  EXPECT_FALSE(ParseWorkloadFile("base: fillseq\nread: 1", "w")->one_pass);
}

TEST(WorkloadFile, NamesEachMistake) {
  for (const auto& [file, message] :
       std::vector<std::pair<std::string, std::string>>{
           {"read: 1\nkey: 5",
            "line 2, \"key: 5\": unknown setting; did you mean keys"},
           {"read: 1\nread: 1", "set twice"},
           {"read: 0,5", "expected a fraction"},
           {"read: 50%\nupdate: 30%", "add up to 80%"},
           {"", "add up to 0%"},
           {"read: 1\nkeys: 1.000", "expected a whole number"},
           {"read: 1\nkeys: 1,5", "expected a whole number"},
           {"read: 1\nkeys: -1", "expected a whole number"},
           {"read: 1\nkeys:", "the value is missing"},
           {"read: 1\nvalue-size: 4", "value-size is 4; it must be from 8"},
           {"read: 1\nkey-size: 4", "key-size is 4; it must be from 5"},
           {"duration: 5s", "use the flag --duration"},
           {"base: ycsb-z", "unknown workload"}}) {
    EXPECT_THAT(Described(file), testing::HasSubstr(message)) << file;
  }
}

}  // namespace
}  // namespace strata::bench
