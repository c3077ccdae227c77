#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/env.h"
#include "base/status.h"

namespace strata::archive {

inline constexpr size_t kKeyBytes = 32;

// An AES-256 key. Its id is a hash of it, and is not secret.
struct Key {
  uint64_t id = 0;
  std::string secret = {};
};

// The content of a key file (format.md). By default there is no key, and
// objects are not encrypted. A value. No error message contains a secret.
class Keys {
 public:
  // No keys if `path` is empty.
  static StatusOr<Keys> Load(Env* env, const std::string& path);
  // `path` is for messages.
  static StatusOr<Keys> Parse(std::string_view content,
                              const std::string& path);

  // The key for new objects; null if they are not encrypted.
  const Key* writing() const { return encrypts_ ? &keys_.front() : nullptr; }
  const Key* Find(uint64_t id) const;
  // Whether objects that are not encrypted may be read.
  bool reads_plain() const { return reads_plain_; }
  const std::vector<Key>& all() const { return keys_; }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
  std::vector<Key> keys_;
  bool encrypts_ = false;
  bool reads_plain_ = true;
};

}  // namespace strata::archive
