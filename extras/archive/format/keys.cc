#include "extras/archive/format/keys.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "snapshot/db_snapshot.h"

namespace strata::archive {
namespace {

constexpr uint64_t kMaxKeyFileBytes = 1 << 20;
constexpr char kHowToMakeAKey[] =
    "a key is 64 hexadecimal digits or 44 characters of base64; make one with "
    "`openssl rand -hex 32`";

Key MakeKey(std::string secret) {
  snapshot::Sha256 hash;
  hash.Update("strata archive key id");
  hash.Update(secret);
  return {.id = LoadBig64(hash.Finish().data()), .secret = std::move(secret)};
}

bool IsAsciiText(char c) {
  return (c >= ' ' && c <= '~') || c == '\t' || c == '\r' || c == '\n';
}

// Removes blanks, quotes and non-ASCII bytes, such as a byte order mark, from
// both ends.
std::string_view Unwrapped(std::string_view text) {
  const auto wraps = [](char c) {
    return c <= ' ' || c > '~' || c == '"' || c == '\'';
  };
  while (!text.empty() && wraps(text.front())) text.remove_prefix(1);
  while (!text.empty() && wraps(text.back())) text.remove_suffix(1);
  return text;
}

std::optional<std::string> DecodeSecret(std::string_view text) {
  std::string secret;
  if (FromHex(Lower(text), &secret) && secret.size() == kKeyBytes) {
    return secret;
  }
  StatusOr<std::string> decoded = DecodeAnyBase64(std::string(text));
  if (decoded.ok() && decoded->size() == kKeyBytes) return *std::move(decoded);
  return std::nullopt;
}

// "KEY", "label: KEY" or "label=KEY".
std::optional<std::string> SecretOfLine(std::string_view line) {
  if (auto secret = DecodeSecret(line)) return secret;
  const size_t label = line.find_first_of(":=");
  if (label == std::string_view::npos) return std::nullopt;
  // A label that is itself a key would be dropped silently.
  if (label >= kKeyBytes) return std::nullopt;
  return DecodeSecret(Unwrapped(line.substr(label + 1)));
}

// Makes UTF-16 and any line ends look like ASCII with "\n".
std::string NormalizedText(std::string_view content) {
  std::string text;
  char before = 0;
  for (const char c : content) {
    if (c == '\0') continue;
    if (c != '\n' || before != '\r') text += c == '\r' ? '\n' : c;
    before = c;
  }
  return text;
}

}  // namespace

StatusOr<Keys> Keys::Load(Env* env, const std::string& path) {
  if (path.empty()) return Keys();
  const StatusOr<std::string> content = ReadFile(env, path, kMaxKeyFileBytes);
  if (!content.ok()) {
    return content.status().WithContext("cannot read the archive's key file");
  }
  return Parse(*content, path);
}

StatusOr<Keys> Keys::Parse(std::string_view content, const std::string& path) {
  Keys keys;
  keys.path_ = path;
  keys.reads_plain_ = false;
  // Random bytes have more than a few that are not text.
  if (content.size() == kKeyBytes &&
      std::ranges::count_if(content, IsAsciiText) < 29) {
    keys.keys_.push_back(MakeKey(std::string(content)));
    keys.encrypts_ = true;
    return keys;
  }
  const std::string text = NormalizedText(content);
  std::string_view rest = text;
  for (size_t number = 1; !rest.empty(); ++number) {
    std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    line = Unwrapped(line.substr(0, line.find('#')));
    if (line.empty()) continue;
    if (Lower(line) == "unencrypted") {
      keys.reads_plain_ = true;
    } else if (std::optional<std::string> secret = SecretOfLine(line)) {
      if (!keys.reads_plain_) keys.encrypts_ = true;
      keys.keys_.push_back(MakeKey(*std::move(secret)));
    } else {
      return InvalidArgumentError(
          Format("key file {} line {}: {} characters that are not a key: {}",
                 path, number, line.size(), kHowToMakeAKey));
    }
  }
  if (keys.keys_.empty()) {
    return InvalidArgumentError(
        Format("key file {} has no key: {}", path, kHowToMakeAKey));
  }
  return keys;
}

const Key* Keys::Find(uint64_t id) const {
  const auto found = std::ranges::find(keys_, id, &Key::id);
  return found == keys_.end() ? nullptr : &*found;
}

}  // namespace strata::archive
