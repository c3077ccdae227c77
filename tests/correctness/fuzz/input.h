#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// Each fuzz target defines this; a failed CHECK or a sanitizer ends the run.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace strata::fuzz {

// Valid inputs, which the fuzzer changes to make others. A target defines this
// if random bytes would not get past its first check.
[[gnu::weak]] std::vector<std::string> Samples();

inline std::string_view BytesOf(const uint8_t* data, size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

// Splits `bytes` into short pieces, as a network might. The same bytes are
// always split in the same way.
inline std::vector<std::string_view> Pieces(std::string_view bytes) {
  std::vector<std::string_view> pieces;
  while (!bytes.empty()) {
    pieces.push_back(bytes.substr(0, 1 + (bytes.size() * 7 + bytes[0]) % 23));
    bytes.remove_prefix(pieces.back().size());
  }
  return pieces;
}

// Turns the bytes of a fuzzer into decisions. Once they are used up all numbers
// are 0. A value.
class Input {
 public:
  Input(const uint8_t* data, size_t size) : rest_(BytesOf(data, size)) {}

  bool empty() const { return rest_.empty(); }

  uint8_t Byte() {
    if (rest_.empty()) return 0;
    const auto byte = static_cast<uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    return byte;
  }

  // REQUIRES: n > 0
  uint64_t Below(uint64_t n) {
    uint64_t number = 0;
    for (uint64_t most = n - 1; most > 0; most >>= 8) {
      number = number << 8 | Byte();
    }
    return number % n;
  }

  std::string Bytes(size_t most) {
    const size_t size = Below(most + 1);
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(bytes.size());
    return std::string(bytes);
  }

  std::string_view TakeRest() {
    const std::string_view rest = rest_;
    rest_ = {};
    return rest;
  }

 private:
  std::string_view rest_;
};

// Changes some bytes of `file`, mostly at the start of a `block`, where the
// headers are. Consumes the rest of `input`.
inline void Damage(Input* input, size_t block, std::string* file) {
  while (!input->empty() && !file->empty()) {
    const uint64_t blocks = (file->size() + block - 1) / block;
    const uint64_t start = input->Below(blocks) * block;
    const uint64_t within =
        input->Byte() % 4 == 0 ? input->Below(block) : input->Below(256);
    const uint64_t at = (start + within) % file->size();
    // A small change of a number finds more bugs than a random byte.
    const uint8_t how = input->Byte();
    char& byte = (*file)[at];
    if (how < 64) {
      byte = static_cast<char>(byte + how % 5 - 2);
    } else {
      byte = static_cast<char>(input->Byte());
    }
  }
}

}  // namespace strata::fuzz
