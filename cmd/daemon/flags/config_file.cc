#include "cmd/daemon/flags/config_file.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <sstream>
#include <string_view>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/text.h"
#include "cmd/common/yaml.h"
#include "cmd/daemon/flags/protected_flags.h"

namespace strata::daemon {
namespace {

constexpr size_t kMaxConfigBytes = 4 << 20;

// etcd's sections; a slash separates nested ones. A key's flag is the section's
// prefix plus the key, except for the keys in kRenamed.
struct Section {
  std::string_view path;
  std::string_view prefix;
};
constexpr Section kSections[] = {
    {"client-transport-security", ""},
    {"peer-transport-security", "peer-"},
    {"socket-options", "socket-"},
    {"discovery-config", "discovery-"},
    {"discovery-config/client", "discovery-"},
    {"discovery-config/client/secure", "discovery-"},
    {"discovery-config/client/auth", "discovery-"}};

struct Renamed {
  std::string_view path;
  std::string_view flag;
};
constexpr Renamed kRenamed[] = {
    {"client-transport-security/allowed-cn", "client-cert-allowed-cn"},
    {"client-transport-security/allowed-hostname",
     "client-cert-allowed-hostname"},
    {"client-transport-security/crl-file", "client-crl-file"},
    {"peer-transport-security/allowed-cn", "peer-cert-allowed-cn"},
    {"peer-transport-security/allowed-hostname", "peer-cert-allowed-hostname"},
    {"discovery-config/client/auth/username", "discovery-user"}};

const Section* FindSection(const std::string& path) {
  const auto* const found = std::ranges::find(kSections, path, &Section::path);
  return found == std::end(kSections) ? nullptr : found;
}

ConfigValue Read(const std::string& key, const std::string& flag,
                 const text::YamlNode& node) {
  const StatusOr<std::string> value = node.AsFlagValue();
  ConfigValue read = {.key = key,
                      .flag = flag,
                      .value = value.ok() ? *value : "",
                      .problem = value.status().message()};
  if (ToUtf8(read.value) != read.value) {
    read.problem = Format(
        "in line {} is not valid UTF-8; save the file as UTF-8", node.line);
  }
  return read;
}

// Appends a section's values. `path` locates the section, `shown` is its name
// in the file and `prefix` starts its flags; all are empty at the top level.
Status ReadSection(const text::YamlFile& file, const text::YamlNode& section,
                   const std::string& path, const std::string& shown,
                   std::string_view prefix, std::vector<ConfigValue>* values) {
  for (const text::YamlNode& entry : section.children) {
    // As in Go, a null value keeps the default.
    if (entry.kind == text::YamlNode::Kind::kNull) continue;
    const std::string& key = entry.key;
    const std::string inner = path + Lower(key);
    const Section* const known = FindSection(inner);
    if (known != nullptr && entry.kind == text::YamlNode::Kind::kScalar) {
      return file.Error(
          entry.line,
          Format("expected indented keys on separate lines below {}", key));
    }
    if (known != nullptr && entry.kind == text::YamlNode::Kind::kMap) {
      RETURN_IF_ERROR(ReadSection(file, entry, inner + "/",
                                  Format("{}{}: ", shown, key), known->prefix,
                                  values));
      continue;
    }
    const auto* const other =
        std::ranges::find(kRenamed, inner, &Renamed::path);
    const std::string flag = other == std::end(kRenamed)
                                 ? std::string(prefix) + Lower(key)
                                 : std::string(other->flag);
    values->push_back(Read(shown + key, flag, entry));
  }
  return Status::Ok();
}

bool IgnoresProtectedKey(const text::YamlFile& file) {
  std::istringstream lines(file.text);
  std::string line;
  for (int number = 1; std::getline(lines, line); ++number) {
    if (number < file.first_ignored_line) continue;
    if (LooksProtected(line.substr(0, line.find_first_of(":#")))) return true;
  }
  return false;
}

}  // namespace

StatusOr<std::vector<ConfigValue>> ParseConfig(
    const std::string& bytes, std::vector<std::string>* warnings) {
  ASSIGN_OR_RETURN(const text::YamlFile file, text::ParseYaml(bytes));
  if (!file.warning.empty()) {
    if (IgnoresProtectedKey(file)) {
      return InvalidArgumentError(file.warning);
    }
    warnings->push_back(Format("in the configuration file, {}", file.warning));
  }
  std::vector<ConfigValue> values;
  RETURN_IF_ERROR(ReadSection(file, file.root, "", "", "", &values));
  return values;
}

StatusOr<std::vector<ConfigValue>> ReadConfigFile(
    const std::string& path, std::vector<std::string>* warnings) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(
      std::fopen(path.c_str(), "r"), std::fclose);
  if (file == nullptr) return ErrnoError(Format("open {}", path), errno);
  std::string text;
  std::array<char, 4096> buffer;
  while (const size_t size =
             std::fread(buffer.data(), 1, buffer.size(), file.get())) {
    text.append(buffer.data(), size);
    if (text.size() > kMaxConfigBytes) {
      return OutOfRangeError(Format("{} is larger than 4 MiB", path));
    }
  }
  // A directory, too, can be opened.
  if (std::ferror(file.get()) != 0)
    return ErrnoError(Format("read {}", path), errno);
  StatusOr<std::vector<ConfigValue>> values = ParseConfig(text, warnings);
  if (!values.ok()) return values.status().WithContext(path);
  return values;
}

}  // namespace strata::daemon
