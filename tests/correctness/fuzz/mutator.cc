// Makes libFuzzer try a target's samples now and then, so that they and their
// descendants enter its corpus.

#include <string>
#include <vector>

#include "tests/correctness/fuzz/input.h"

extern "C" size_t LLVMFuzzerMutate(uint8_t* data, size_t size, size_t max_size);

extern "C" size_t LLVMFuzzerCustomMutator(uint8_t* data, size_t size,
                                          size_t max_size, unsigned seed) {
  constexpr unsigned kOneIn = 64;
  static const std::vector<std::string> kSamples = strata::fuzz::Samples();
  if (seed % kOneIn != 0) return LLVMFuzzerMutate(data, size, max_size);
  return kSamples[seed / kOneIn % kSamples.size()].copy(
      reinterpret_cast<char*>(data), max_size);
}
