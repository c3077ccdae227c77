#include "engine/btree/zstd/codec.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/random.h"
#include "engine/btree/zstd/group.h"
#include "engine/key_value.h"

namespace strata::engine::btree {
namespace {

std::string Incompressible(uint64_t seed, size_t bytes) {
  Random random(seed);
  std::string text;
  while (text.size() < bytes) text += static_cast<char>(random.Next());
  return text;
}

// The first rows shrink to a quarter with their dictionary. The later ones do
// so without any, as pods do that follow the leases of their nodes.
int AttemptsToTrainOnLaterRows(size_t later_bytes) {
  Samples first, later;
  for (uint64_t seed = 10; !first.full(); ++seed) {
    first.Add({}, Incompressible(1, 750) + Incompressible(seed, 250));
  }
  for (int i = 0; !later.full(); ++i) {
    std::string row = Incompressible(2, later_bytes / 4) + std::to_string(i);
    row.resize(later_bytes, ' ');
    later.Add({}, row);
  }
  DictionaryTrainer trainer;
  RowCompressor none(DictionaryId::kNone, "");
  RowCompressor current(DictionaryId{1},
                        trainer.TrainBetter(first, &none).value_or(""));
  int attempts = 1;
  while (attempts < 20 && !trainer.TrainBetter(later, &current)) ++attempts;
  return attempts;
}

TEST(DictionaryTrainerTest, LearnsNewRowsThatHappenToHaveTheSameRatio) {
  EXPECT_EQ(AttemptsToTrainOnLaterRows(10'000), 1);
  EXPECT_EQ(AttemptsToTrainOnLaterRows(1000), 8);
}

// Entries of all forms. Their contents are not really compressed.
std::string MixedGroup(Random* random, std::map<ChangeId, std::string>* puts) {
  GroupBuilder group;
  ChangeId id = {Revision(1'000'000), 0};
  for (int i = 0; i < 60; ++i) {
    const auto step =
        static_cast<int64_t>(random->Below(random->OneIn(9) ? 40'000 : 3));
    id = {id.main + step, step == 0 || random->OneIn(5) ? id.sub + 1 : 0};
    const std::string bytes =
        Incompressible(i, 1 + random->Below(random->OneIn(40) ? 30'000 : 200));
    StoredRow row = StoredRow::Plain(bytes);
    if (!random->OneIn(5)) {
      const auto main = static_cast<uint64_t>(id.main.value());
      row.codec = RowCodec::kBlock;
      row.dictionary = DictionaryId{random->OneIn(20) ? 2U : 1U};
      if (random->OneIn(3)) row.plain_crc = 7;
      if (!random->OneIn(5))
        row.revisions = {main - random->Below(2) * 99'999, main, 1};
    }
    const bool tombstone = random->OneIn(8);
    group.Add(RevisionKey(id, tombstone).view(), row);
    if (!tombstone) (*puts)[id] = bytes;
  }
  return std::string(group.Finish());
}

TEST(ElementRowsTest, ASearchSkipsEveryFormOfEntryAndStaysInADamagedGroup) {
  Random random(1);
  for (int round = 0; round < 100; ++round) {
    std::map<ChangeId, std::string> puts;
    const std::string group = MixedGroup(&random, &puts);
    for (const auto& [id, bytes] : puts) {
      const RevisionKey key(id, /*tombstone=*/false);
      const KeyParts parts = KeyParts::Of(key.view()).value_or(KeyParts());
      ElementRows rows = ElementRows::OfGroup(group);
      rows.Seek(key.view());
      ASSERT_TRUE(rows.Valid() && rows.key() == key.view() &&
                  rows.row().bytes == bytes);
      const auto row = ElementRows::FindUnverified(group, parts);
      ASSERT_TRUE(row && row->bytes == bytes &&
                  row->dictionary == rows.row().dictionary);

      std::string damaged = group.substr(0, 1 + random.Below(group.size()));
      for (int i = 0; i < 9; ++i)
        damaged[random.Below(damaged.size())] =
            static_cast<char>(random.Next());
      const auto any = ElementRows::FindUnverified(damaged, parts);
      ASSERT_TRUE(!any ||
                  any->bytes.data() + any->bytes.size() <= &damaged.back() + 1);
    }
  }
}

}  // namespace
}  // namespace strata::engine::btree
