#include "cmd/ctl/contexts.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>
#include <string_view>
#include <system_error>

#include "base/cli/encoding.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/text.h"
#include "cmd/common/yaml.h"

namespace strata::ctl {
namespace {

using Kind = text::YamlNode::Kind;

constexpr uint64_t kFileBytesMax = 1 << 20;

std::string Value(const std::map<std::string, std::string>& variables,
                  const std::string& name) {
  const auto found = variables.find(name);
  return found == variables.end() ? "" : found->second;
}

// The top-level key that `key` may be a misspelling of; empty if there is none.
std::string IntendedKey(const std::string& key) {
  const std::string lower = Lower(key);
  if (lower.contains("current")) return "current";
  return text::Nearest(lower, {"current", "contexts"});
}

// Fills in a ContextsFile that has only its path.
class ContextsReader {
 public:
  ContextsReader(const text::YamlFile& yaml, std::string home,
                 ContextsFile* file)
      : yaml_(yaml), home_(std::move(home)), file_(file) {}

  Status Read() {
    if (!yaml_.warning.empty()) Warn(yaml_.warning);
    for (const text::YamlNode* entry : Entries(yaml_.root)) {
      RETURN_IF_ERROR(entry->key == "current"    ? ReadCurrent(*entry)
                      : entry->key == "contexts" ? ReadAll(*entry)
                                                 : CheckUnknown(*entry));
    }
    return Status::Ok();
  }

 private:
  void Warn(const std::string& text) {
    file_->warnings.push_back(Format("{}: {}", file_->path, text));
  }

  // The entries of `map` without repeated keys.
  std::vector<const text::YamlNode*> Entries(const text::YamlNode& map) {
    std::vector<const text::YamlNode*> entries;
    std::set<std::string_view> keys;
    for (const text::YamlNode& entry : map.children) {
      if (keys.insert(entry.key).second) {
        entries.push_back(&entry);
      } else {
        Warn(Format("line {} repeats the key {}; using the first value",
                    entry.line, Quoted(entry.key)));
      }
    }
    return entries;
  }

  // A misspelled key would send commands to another cluster. Other keys may
  // hold anchors for merge keys.
  Status CheckUnknown(const text::YamlNode& entry) {
    const std::string intended = IntendedKey(entry.key);
    if (!intended.empty() && yaml_.root.Find(intended) == nullptr &&
        (!entry.has_anchor || Lower(entry.key).starts_with("context"))) {
      return yaml_.Error(entry.line,
                         Format("unknown key; did you mean {}?", intended));
    }
    if (!entry.has_anchor) {
      Warn(
          Format("line {}: the key {} is unknown and ignored; the keys are "
                 "current and contexts",
                 entry.line, Quoted(entry.key)));
    }
    return Status::Ok();
  }

  Status ReadCurrent(const text::YamlNode& entry) {
    if (entry.kind == Kind::kList || entry.kind == Kind::kMap) {
      return yaml_.Error(entry.line, "current takes the name of one context");
    }
    file_->current = entry.scalar;
    return Status::Ok();
  }

  Status ReadAll(const text::YamlNode& contexts) {
    if (!IsMapOrEmpty(contexts)) {
      return yaml_.Error(
          contexts.line,
          "contexts is a map of names, not a list or a value: "
          "write \"NAME:\" below it, and the options below that");
    }
    for (const text::YamlNode* context : Entries(contexts)) {
      if (!IsMapOrEmpty(*context)) {
        return yaml_.Error(context->line,
                           "a context is a map of options: write "
                           "\"endpoints: URL\" below its name, indented");
      }
      NamedContext named = {.name = context->key, .flags = {}};
      for (const text::YamlNode* option : Entries(*context)) {
        if (option->kind == Kind::kNull) continue;
        ASSIGN_OR_RETURN(std::string value, OptionValue(*option));
        named.flags.emplace_back(option->key, std::move(value));
      }
      file_->contexts.push_back(std::move(named));
    }
    return Status::Ok();
  }

  StatusOr<std::string> OptionValue(const text::YamlNode& option) const {
    const StatusOr<std::string> value = option.AsFlagValue();
    if (!value.ok()) {
      return yaml_.Error(option.line,
                         Format("{} {}", option.key, value.status().message()));
    }
    const bool is_path =
        option.key == "cacert" || option.key == "cert" || option.key == "key";
    if (!is_path || value->empty() || value->starts_with('/')) return *value;
    if (!value->starts_with("~/"))
      return JoinPath(DirName(file_->path), *value);
    return home_.empty() ? *value : JoinPath(home_, value->substr(2));
  }

  static bool IsMapOrEmpty(const text::YamlNode& node) {
    return node.kind == Kind::kMap ||
           (node.children.empty() && node.scalar.empty());
  }

  const text::YamlFile& yaml_;
  const std::string home_;
  ContextsFile* const file_;
};

// `name` as a YAML or JSON string.
std::string NameText(const std::string& name, bool json) {
  const std::string lower = Lower(name);
  const bool plain =
      !name.empty() && lower[0] >= 'a' && lower[0] <= 'z' &&
      lower.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_.-") ==
          std::string::npos;
  return plain && !json && lower != "null" && !text::YamlBoolean(name)
             ? name
             : Quoted(name);
}

// Replaces `size` bytes at `offset` of YamlFile::text.
struct Edit {
  size_t offset = 0;
  size_t size = 0;
  std::string text;
};

// Adds the key `current` before the first key.
Edit AddCurrent(const text::YamlFile& yaml, const std::string& name) {
  const std::string& text = yaml.text;
  const size_t at = yaml.root.offset;
  if (text[at] == '{') {
    return {at + 1, 0, Format("\"current\": {}, ", NameText(name, true))};
  }
  const size_t indent = at - (text.rfind('\n', at) + 1);
  const bool crlf = text.contains("\r\n");
  return {at, 0,
          Format("current: {}{}{}", NameText(name, false), crlf ? "\r\n" : "\n",
                 std::string(indent, ' '))};
}

// The likely edit that makes `name` current. The caller verifies the result.
Edit SetCurrent(const text::YamlFile& yaml, const std::string& name) {
  const std::string& text = yaml.text;
  const text::YamlNode* const current = yaml.root.Find("current");
  if (current == nullptr || current->merged) return AddCurrent(yaml, name);
  const auto find = [&text](const char* set, size_t from) {
    return std::min(text.find_first_of(set, from), text.size());
  };
  const bool json = text[yaml.root.offset] == '{';
  const size_t colon = find(":", current->key_offset);
  const size_t begin =
      std::min(text.find_first_not_of(" \t", colon + 1), text.size());
  size_t end = find(json ? ",} \t\r\n" : " \t\r\n", begin);
  if (text[begin] == '"' || text[begin] == '\'') {
    end = find(text[begin] == '"' ? "\"" : "'", begin + 1) + 1;
  } else if (current->kind == Kind::kScalar && text[begin] != '*') {
    end = current->offset + current->scalar.size();
  } else if (text[begin] == '#') {
    return {begin, 0, NameText(name, json) + " "};
  }
  end = std::min(end, text.size());
  const size_t line_end = find("\n", end);
  if (name.empty() && !json &&
      Trimmed(text.substr(end, line_end - end)).empty()) {
    const size_t line = text.rfind('\n', current->key_offset) + 1;
    return {line, line_end + 1 - line, ""};
  }
  const bool spaced = json || begin > colon + 1;
  return {begin, end - begin, (spaced ? "" : " ") + NameText(name, json)};
}

bool SameTree(const text::YamlNode& a, const text::YamlNode& b) {
  return a.kind == b.kind && a.key == b.key && a.scalar == b.scalar &&
         std::ranges::equal(a.children, b.children, SameTree);
}

std::string CurrentOf(const text::YamlNode& root) {
  const text::YamlNode* const current = root.Find("current");
  return current == nullptr ? "" : current->scalar;
}

// Whether `bytes` says what `before` does, except that `name` is current.
bool OnlyCurrentChanged(text::YamlFile before, const std::string& bytes,
                        const std::string& name) {
  StatusOr<text::YamlFile> after = text::ParseYaml(bytes);
  if (!after.ok() || CurrentOf(after->root) != name ||
      after->warning.empty() != before.warning.empty()) {
    return false;
  }
  for (text::YamlNode* root : {&before.root, &after->root}) {
    std::erase_if(root->children, [](const text::YamlNode& entry) {
      return entry.key == "current";
    });
  }
  return std::ranges::equal(before.root.children, after->root.children,
                            SameTree);
}

// Gives `to` the owner and mode of `from`, if the machine's disk has `from`.
Status CopyPermissions(const std::string& from, const std::string& to) {
  struct stat old = {};
  if (stat(from.c_str(), &old) != 0) return Status::Ok();
  if (chown(to.c_str(), old.st_uid, old.st_gid) != 0 ||
      chmod(to.c_str(), old.st_mode & 07777) != 0) {
    return ErrnoError(Format("keep the owner and mode of {}", from), errno);
  }
  return Status::Ok();
}

// Like WriteFileAtomically, but keeps symbolic links, the owner and the mode,
// and several processes may do it concurrently.
Status ReplaceFile(Env* env, const std::string& path,
                   const std::string& content) {
  std::error_code error;
  std::string target = std::filesystem::canonical(path, error).string();
  if (error) target = path;
  const std::string temporary = target + "." + std::to_string(getpid());
  Status status = WriteFileAtomically(env, temporary, content);
  if (status.ok()) status = CopyPermissions(target, temporary);
  if (status.ok()) status = env->Rename(temporary, target);
  if (status.ok()) return env->SyncDir(DirName(target));
  env->Remove(temporary).IgnoreError();
  return status.WithContext(Format("cannot change {}", path));
}

}  // namespace

const NamedContext* ContextsFile::Find(const std::string& name) const {
  const auto found = std::ranges::find(contexts, name, &NamedContext::name);
  return found == contexts.end() ? nullptr : &*found;
}

std::string ContextsPath(const std::map<std::string, std::string>& variables) {
  std::string own = Value(variables, "STRATACTL_CONFIG");
  if (!own.empty()) return own;
  const std::string config = Value(variables, "XDG_CONFIG_HOME");
  if (!config.empty()) return JoinPath(config, "stratactl.yaml");
  const std::string home = Value(variables, "HOME");
  return home.empty() ? "" : JoinPath(home, ".config/stratactl.yaml");
}

StatusOr<ContextsFile> ReadContexts(
    Env* env, const std::map<std::string, std::string>& variables) {
  ContextsFile file;
  file.path = ContextsPath(variables);
  if (file.path.empty()) return file;
  const auto text = ReadFile(env, file.path, kFileBytesMax);
  // After `sudo -u etcd`, HOME may still be the previous user's.
  const Code code = text.status().code();
  if (code == Code::kNotFound || code == Code::kPermissionDenied) return file;
  if (!text.ok()) return text.status();
  const StatusOr<text::YamlFile> yaml = text::ParseYaml(*text);
  const Status status =
      yaml.ok() ? ContextsReader(*yaml, Value(variables, "HOME"), &file).Read()
                : yaml.status();
  if (!status.ok()) return status.WithContext(file.path);
  return file;
}

Status UseContext(Env* env, const ContextsFile& file, const std::string& name) {
  if (name == file.current) return Status::Ok();
  ASSIGN_OR_RETURN(std::string bytes, ReadFile(env, file.path, kFileBytesMax));
  if (text::IsWideText(bytes)) {
    return FailedPreconditionError(Format(
        "{} is in UTF-16 or UTF-32 and was not changed; save it as UTF-8",
        file.path));
  }
  ASSIGN_OR_RETURN(text::YamlFile yaml, text::ParseYaml(bytes));
  const Edit edit = SetCurrent(yaml, name);
  const size_t mark = bytes.starts_with(text::kUtf8ByteOrderMark)
                          ? text::kUtf8ByteOrderMark.size()
                          : 0;
  bytes.replace(mark + edit.offset, edit.size, edit.text);
  if (!OnlyCurrentChanged(std::move(yaml), bytes, name)) {
    return FailedPreconditionError(
        Format("{} was not changed, because its key current cannot be edited "
               "safely; set it to {} by hand",
               file.path, Quoted(name)));
  }
  return ReplaceFile(env, file.path, bytes);
}

}  // namespace strata::ctl
