#include "cmd/daemon/flags/config_file.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <optional>
#include <sstream>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "cmd/daemon/flags/values.h"

namespace strata {
namespace {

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
    {"client-transport-security/skip-client-san-verification",
     "peer-skip-client-san-verification"},
    {"peer-transport-security/allowed-cn", "peer-cert-allowed-cn"},
    {"peer-transport-security/allowed-hostname", "peer-cert-allowed-hostname"},
    {"discovery-config/client/auth/username", "discovery-user"}};

const Section* FindSection(const std::string& path) {
  const auto* const found = std::ranges::find(kSections, path, &Section::path);
  return found == std::end(kSections) ? nullptr : found;
}

// The elements of a list, or the value itself if it is not a list.
std::vector<YAML::Node> Elements(const YAML::Node& value) {
  if (!value.IsSequence()) return {value};
  return {value.begin(), value.end()};
}

ConfigValue Read(const std::string& key, const std::string& flag,
                 const YAML::Node& value) {
  ConfigValue read = {.key = key, .flag = flag, .value = ""};
  std::vector<std::string> parts;
  for (const YAML::Node& element : Elements(value)) {
    if (element.IsScalar()) {
      parts.push_back(element.Scalar());
      if (ToUtf8(parts.back()) == parts.back()) continue;
      read.problem = "in line " + std::to_string(element.Mark().line + 1) +
                     " is not in UTF-8: save the file as UTF-8";
    } else {
      read.problem = value.IsMap() ? "is a section, not a value"
                                   : "has more in its list than values";
    }
  }
  read.value = JoinCommas(parts);
  return read;
}

// Appends a section's values. `path` locates the section, `shown` is its name
// in the file and `prefix` starts its flags; all are empty at the top level.
void ReadSection(const YAML::Node& section, const std::string& path,
                 const std::string& shown, std::string_view prefix,
                 std::vector<ConfigValue>* values) {
  for (const auto& entry : section) {
    // Read YAML's merged keys first, so that the section's own override them.
    if (entry.first.Scalar() != "<<") continue;
    for (const YAML::Node& merged : Elements(entry.second)) {
      ReadSection(merged, path, shown, prefix, values);
    }
  }
  for (const auto& entry : section) {
    const std::string& key = entry.first.Scalar();
    // As in Go, a null value keeps the default.
    if (key == "<<" || entry.second.IsNull()) continue;
    const std::string inner = path + Lower(key);
    const Section* const known = FindSection(inner);
    if (known != nullptr && entry.second.IsMap()) {
      ReadSection(entry.second, inner + "/", shown + key + ": ", known->prefix,
                  values);
      continue;
    }
    const auto* const other =
        std::ranges::find(kRenamed, inner, &Renamed::path);
    const std::string flag = other == std::end(kRenamed)
                                 ? std::string(prefix) + Lower(key)
                                 : std::string(other->flag);
    values->push_back(Read(shown + key, flag, entry.second));
  }
}

std::vector<std::string> Lines(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream from(text);
  for (std::string line; std::getline(from, line);) lines.push_back(line);
  return lines;
}

// Whether `line` has a colon followed by a blank or the line's end, which ends
// a key. A zero byte counts as a blank, for UTF-16.
bool EndsAKey(std::string_view line) {
  constexpr std::string_view kEnds(" \t\r\0", 4);
  line = line.substr(0, line.find(" #"));
  for (size_t i = 0; i < line.size(); ++i) {
    if (line[i] != ':') continue;
    if (i + 1 == line.size() || kEnds.find(line[i + 1]) != kEnds.npos) {
      return true;
    }
  }
  return false;
}

// An error in a file, which yaml-cpp may have accepted.
struct Mistake {
  int line;  // from 0
  std::string what;
};

// yaml-cpp reads a file's last line as a key without a value if no blank
// follows the colon. `path` is as in ReadSection.
// NOLINTNEXTLINE(misc-no-recursion)
std::optional<Mistake> FindMistake(const YAML::Node& map,
                                   const std::string& path,
                                   const std::vector<std::string>& lines) {
  if (!map.IsMap()) return std::nullopt;
  const bool in_lines = map.Style() != YAML::EmitterStyle::Flow;
  for (const auto& entry : map) {
    const std::string& key = entry.first.Scalar();
    const std::string inner = path + Lower(key);
    const int line = entry.first.Mark().line;
    if (FindSection(inner) != nullptr && entry.second.IsScalar()) {
      return Mistake{line, "keys in lines of their own belong below " + key};
    }
    if (in_lines && entry.second.IsNull() && line >= 0 &&
        static_cast<size_t>(line) < lines.size() && !EndsAKey(lines[line])) {
      return Mistake{line, "no colon with a blank behind it"};
    }
    if (auto mistake = FindMistake(entry.second, inner + "/", lines)) {
      return mistake;
    }
  }
  return std::nullopt;
}

StatusOr<std::vector<ConfigValue>> FromRoot(const YAML::Node& root) {
  std::vector<ConfigValue> values;
  if (root.IsNull()) return values;
  if (!root.IsMap()) return InvalidArgumentError("no keys with values");
  ReadSection(root, "", "", "", &values);
  return values;
}

// Replaces each lone \r, which yaml-cpp does not recognize, with \n. Text with
// zero bytes is left alone: it is not UTF-8, so those bytes may be parts of
// other characters.
std::string WithNewlines(std::string text) {
  if (text.find('\0') != std::string::npos) return text;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\r' && !text.substr(i + 1, 1).starts_with('\n')) {
      text[i] = '\n';
    }
  }
  return text;
}

// Describes a common, hard-to-see mistake in `line`; empty if there is none.
std::string_view OftenWrong(std::string_view line) {
  const size_t begin = std::min(line.find_first_not_of(" \t"), line.size());
  if (line.find("\u00a0") != std::string_view::npos) {
    return " has a no-break space, which YAML takes for a letter";
  }
  if (line.substr(0, begin).find('\t') != std::string_view::npos) {
    return " is indented by a tab, where YAML wants spaces";
  }
  if (line.substr(begin).starts_with("//")) {
    return " is no comment, which begins with #";
  }
  return "";
}

// Quotes the line where parsing failed and hints at a cause: a mistake in that
// line or the previous one, or a "//" comment further up.
std::string Explain(const Mistake& mistake, const std::string& text) {
  std::istringstream lines(text);
  std::string hint, line;
  for (int i = 0; i <= mistake.line && std::getline(lines, line); ++i) {
    const std::string_view wrong = OftenWrong(line);
    const bool near = i + 1 >= mistake.line || line.starts_with("//");
    if (!near || wrong.empty()) continue;
    hint = "; line " + std::to_string(i + 1) + std::string(wrong);
  }
  return "line " + std::to_string(mistake.line + 1) + ", " + Quoted(line) +
         ": " + mistake.what + hint;
}

}  // namespace

StatusOr<std::vector<ConfigValue>> ParseConfig(const std::string& bytes) {
  const std::string text = WithNewlines(bytes);
  try {
    const YAML::Node root = YAML::Load(text);
    if (const auto mistake = FindMistake(root, "", Lines(text))) {
      return InvalidArgumentError(Explain(*mistake, text));
    }
    return FromRoot(root);
  } catch (const YAML::Exception& error) {
    return InvalidArgumentError(Explain({error.mark.line, error.msg}, text));
  }
}

StatusOr<std::vector<ConfigValue>> ReadConfigFile(const std::string& path) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(
      std::fopen(path.c_str(), "r"), std::fclose);
  if (file == nullptr) return ErrnoError("open " + path, errno);
  std::string text;
  std::array<char, 4096> buffer;
  while (const size_t size =
             std::fread(buffer.data(), 1, buffer.size(), file.get())) {
    text.append(buffer.data(), size);
  }
  // A directory, too, can be opened.
  if (std::ferror(file.get()) != 0) return ErrnoError("read " + path, errno);
  StatusOr<std::vector<ConfigValue>> values = ParseConfig(text);
  if (!values.ok()) return values.status().WithContext(path);
  return values;
}

}  // namespace strata
