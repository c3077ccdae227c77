#include "engine/btree/zstd/codec.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random.h"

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

}  // namespace
}  // namespace strata::engine::btree
