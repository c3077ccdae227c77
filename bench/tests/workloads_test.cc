#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <zlib.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>
#include <optional>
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

constexpr int kDraws = 200'000;

std::vector<double> Draw(WorkloadSpec spec, uint64_t inserted = 0) {
  spec.keys = kDrawnKeys - inserted;
  KeyChooser chooser(&spec, /*seed=*/7);
  Random random(1);
  std::vector<double> counts(kDrawnKeys);
  for (int i = 0; i < kDraws; ++i)
    ++counts.at(chooser.Next(0, inserted, &random));
  return counts;
}

// Against weights that are proportional to `weight(index)`.
double ChiSquare(const std::vector<double>& counts, const auto& weight) {
  double total = 0;
  for (size_t i = 0; i < counts.size(); ++i) total += weight(i);
  const double scale =
      std::accumulate(counts.begin(), counts.end(), 0.0) / total;
  double sum = 0;
  for (size_t i = 0; i < counts.size(); ++i) {
    const double expected = std::max(weight(i) * scale, 1e-9);
    sum += std::pow(counts[i] - expected, 2) / expected;
  }
  return sum;
}

double SummedZeta(uint64_t count) {
  double sum = 0;
  for (uint64_t k = 1; k <= count; ++k) sum += std::pow(k, -0.99);
  return sum;
}

// The probability of `rank` with Gray's method, by solving its formula for the
// random number.
double GrayWeight(double rank, double count, double zeta) {
  if (rank < 2) return std::pow(rank + 1, -0.99) / zeta;
  const double eta =
      (1 - std::pow(2 / count, 0.01)) / (1 - SummedZeta(2) / zeta);
  return (std::pow((rank + 1) / count, 0.01) - std::pow(rank / count, 0.01)) /
         eta;
}

constexpr double kYcsbZeta = 26.46902820178302;  // of 10^10, in YCSB's source

TEST(Distributions, ZetaIsTheSum) {
  for (const uint64_t count : {1, 2, 16, 17, 1000, 100'000}) {
    EXPECT_NEAR(Zeta(count), SummedZeta(count), 1e-6) << count;
  }
  EXPECT_NEAR(Zeta(10'000'000'000), kYcsbZeta, 1e-6);
}

TEST(Distributions, OnlyYcsbsUniformLeavesOutInsertedRecords) {
  EXPECT_LT(ChiSquare(Draw({}, 50), [](size_t) { return 1.0; }),
            kChiSquareLimit);
  EXPECT_LT(ChiSquare(Draw(YcsbDefaults(), 50),
                      [](size_t i) { return i < 150 ? 1.0 : 0.0; }),
            kChiSquareLimit);
}

TEST(Distributions, ZipfianHasYcsbsPopularRecords) {
  const WorkloadSpec spec{.distribution = Distribution::kZipfian,
                          .keys = 100'000};
  KeyChooser chooser(&spec, /*seed=*/7);
  Random random(1);
  std::vector<double> counts(spec.keys);
  for (int i = 0; i < kDraws; ++i) ++counts.at(chooser.Next(0, 0, &random));
  // YCSB's hashes of 0, 1 and 2, which name its first three keys.
  double rank = 0;
  for (const uint64_t hash :
       {6284781860667377211U, 8517097267634966620U, 1820151046732198393U}) {
    const double expected = kDraws * GrayWeight(rank++, 1e10, kYcsbZeta);
    EXPECT_NEAR(counts[hash % (spec.keys + 1)], expected,
                4 * std::sqrt(expected));
  }
}

TEST(Distributions, ZipfianReachesTheExpectedInserts) {
  WorkloadSpec spec{.distribution = Distribution::kZipfian, .operations = 100};
  spec.share(Operation::kInsert) = 0.5;
  EXPECT_GT(Draw(spec, 50).back(), 0);
}

TEST(Distributions, LatestIsZipfianFromTheNewestKey) {
  std::vector<double> counts = Draw({.distribution = Distribution::kLatest});
  std::reverse(counts.begin(), counts.end());
  EXPECT_EQ(counts.back(), 0);  // as in YCSB
  counts.pop_back();
  const double zeta = SummedZeta(199);
  EXPECT_LT(
      ChiSquare(counts, [&](size_t i) { return GrayWeight(i, 199, zeta); }),
      kChiSquareLimit);
  EXPECT_GT(ChiSquare(counts, [](size_t i) { return std::pow(i + 1, -0.99); }),
            kChiSquareLimit);
  EXPECT_NEAR(Draw({.distribution = Distribution::kLatest}, 50).back(),
              kDraws / zeta, 700);
}

TEST(Distributions, AHotspotIsUniformInsideAndOutside) {
  EXPECT_LT(ChiSquare(Draw({.distribution = Distribution::kHotspot}),
                      [](size_t i) { return i < 40 ? 0.8 / 40 : 0.2 / 160; }),
            kChiSquareLimit);
}

TEST(Distributions, ExponentialFallsWithAge) {
  const double gamma = -std::log(1 - 0.95) / (150 * 0.8571428571);
  EXPECT_LT(ChiSquare(Draw({.distribution = Distribution::kExponential}, 50),
                      [&](size_t i) { return std::exp(-gamma * (199.0 - i)); }),
            kChiSquareLimit);
}

TEST(Distributions, ZipfianLengthsStartAtTheLeast) {
  LengthChooser lengths(LengthDistribution::kZipfian, 10, 209);
  Random random(1);
  std::vector<double> counts(200);
  for (int i = 0; i < kDraws; ++i) ++counts.at(lengths.Next(&random) - 10);
  const double zeta = SummedZeta(200);
  EXPECT_LT(
      ChiSquare(counts, [&](size_t i) { return GrayWeight(i, 200, zeta); }),
      kChiSquareLimit);
}

TEST(Dataset, HashedInsertsSortBetweenTheLoadedKeys) {
  WorkloadSpec spec = YcsbDefaults();
  spec.keys = 20;
  spec.share(Operation::kInsert) = 1;
  const Dataset dataset(spec, 1);
  std::map<std::string, uint64_t> records;
  std::string key;
  for (uint64_t record = 0; record < 240; ++record) {
    dataset.MakeKey(dataset.NumberOfRecord(record), &key);
    EXPECT_EQ(dataset.NumberOf(key), dataset.NumberOfRecord(record));
    records[key] = record;
  }
  ASSERT_EQ(records.size(), 240U);
  uint64_t position = 0;
  for (const auto& [name, record] : records) {
    EXPECT_EQ(record < 20, position % 12 == 0) << name;
    EXPECT_EQ(dataset.PositionOf(dataset.NumberOfRecord(record), 12),
              position++);
  }
}

TEST(Dataset, FieldsOfVaryingLengthAddUp) {
  const Dataset dataset({.value_bytes = 1000, .varying_fields = 10}, 1);
  std::string value;
  std::set<size_t> sizes;
  for (uint32_t key = 0; key < 100; ++key) {
    dataset.MakeValue(key, 3, &value);
    sizes.insert(value.size());
    EXPECT_EQ(dataset.VersionOf(key, value), 3U);
    EXPECT_EQ(dataset.VersionOf(key, value.substr(0, value.size() - 1)),
              std::nullopt);
  }
  EXPECT_GT(sizes.size(), 50U);
  EXPECT_NEAR(dataset.mean_value_bytes(), 505, 10);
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
       {"keys: 250000\nvalue-size: 1000\ndistribution: zipfian\nread: "
        "0.9\nupdate: 0.1\n",
        "\xef\xbb\xbf# mine\r\nKeys: 250,000\r\nvalue_size: 1 KB\r\n"
        "Distribution: Zipfian\r\nread: 90 %\r\nupdate: 10%  # few\r\n",
        "read: 90\nupdate: 10\nkeys: 250k\nbase: get\ndistribution: "
        "zipfian\nvalue size: 1000",
        "keys=250k\nvalue-size=1000\ndistribution=zipfian # "
        "skewed\nread=90%\nupdate=10%",
        R"({"keys": 2.5e5, "value-size": 1000, "read": 0.9, "update": 0.1,
            "distribution": "zipfian"})"}) {
    EXPECT_EQ(Described(file),
              "90% read, 10% update; scrambled zipfian; 250,000 keys of 16 B, "
              "values of 1,000 B, 50% compressible; 1 in flight")
        << file;
  }
}

TEST(YcsbFile, HasJavasSyntaxAndYcsbsDefaults) {
  for (const char* const file :
       {"recordcount=300", "recordcount: 300", "recordcount:300",
        "recordcount 300", "! mine\nrecordcount: 300",
        "# a comment \\\n\trecordcount\t= 300 \r\n",
        "recordcount=1\rrecordcount=300", "record\\\n   count=3\\\r\n  00",
        "rec\\u006frd\\count=300", "table=a\\\\\nrecordcount 300\nflag",
        R"({"recordcount": 300})"}) {
    EXPECT_EQ(Described(file),
              "95% read, 5% update; uniform; hashed inserts; 300 keys of 23 B, "
              "values of 1,000 B, 0% compressible; 1 in flight")
        << file;
  }
}

TEST(YcsbFile, SetsWhatItsPropertiesSay) {
  for (const auto& [file, described] :
       std::vector<std::pair<std::string, std::string>>{
           {"scanproportion=1", "47.5% read, 2.50% update, 50% scan"},
           {"scanproportion=1", "scans of up to 1000 keys"},
           {"scanproportion=1\nminscanlength=5\nmaxscanlength="
            "9\nscanlengthdistribution=zipfian",
            "scans of 5 to 9 keys (zipfian)"},
           {"requestdistribution=hotspot\nhotspotdatafraction=0.1",
            "hotspot, 80% on the oldest 10%"},
           {"requestdistribution=exponential\nexponential.percentile=90",
            "exponential, 90% on the newest 85.7%"},
           {"insertorder=ordered\nzeropadding=20",
            "ordered inserts; 100,000 keys of 24 B"},
           {"fieldcount=2\nfieldlength=50", "values of 100 B"},
           {"fieldlengthdistribution=uniform",
            "values of 10 fields of 1 to 100 B"},
           {"target=500\nmaxexecutiontime=60",
            "500 ops/s instead of a closed loop; at most 1m"},
           {"recordcount=5\nread=50%\ndelete=50%", "50% read, 50% delete"},
           {"fieldlengthdistribution=histogram", "lacks this distribution"},
           {"workload=site.ycsb.workloads.TimeSeriesWorkload",
            "only YCSB's CoreWorkload"}}) {
    EXPECT_THAT(Described(file), testing::HasSubstr(described)) << file;
  }
}

TEST(YcsbFile, NamesWhatItIgnores) {
  const auto warnings = [](const char* file) {
    return ParseWorkloadFile(file, "w")->warnings;
  };
  EXPECT_THAT(
      warnings(
          "workload=com.yahoo.ycsb.workloads.CoreWorkload\nreadallfields=true"),
      testing::IsEmpty());
  EXPECT_THAT(warnings("readallfields=false\ndb.passwd=secret\nrecordcont=5"),
              testing::ElementsAre(testing::EndsWith(
                  "db.passwd, readallfields=false, recordcont (did you mean "
                  "recordcount?).")));
  EXPECT_THAT(warnings("readproportion=1"),
              testing::ElementsAre(testing::HasSubstr("add up to 1.05")));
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
