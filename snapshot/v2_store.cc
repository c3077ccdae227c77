#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/numbers.h"
#include "snapshot/member_json.h"
#include "snapshot/snap_file.h"

// etcd's v2 store, a tree of paths, which here holds only the members and the
// cluster version:
//
//   /0/members/<id>/raftAttributes   {"peerURLs":[...]}
//   /0/members/<id>/attributes       {"name":...,"clientURLs":[...]}
//   /0/removed_members/<id>
//   /0/version                       3.4.0
//   /1                               the keys of v2 users: none
namespace strata::snapshot {
namespace {

constexpr int kEventCapacity = 1000;  // etcd indexes its ring by it
constexpr int kStoreVersion = 2;

class TreeWriter {
 public:
  // Creates `path` and its parent directories. Each new node increments the
  // store's index.
  void AddValue(const std::string& path, const std::string& value) {
    Node* const node = Descend(path);
    node->value = value;
    node->index = ++clock_;
  }
  void AddDirectory(const std::string& path) { Descend(path); }

  uint64_t clock() const { return clock_; }
  void Write(JsonWriter* json) const { Write(root_, json); }

 private:
  struct Node {
    std::string path;
    uint64_t index;
    std::optional<std::string> value;  // none for a directory
    std::vector<Node> children;
  };

  Node* Descend(const std::string& path) {
    Node* node = &root_;
    for (size_t begin = 1; begin < path.size();) {
      const size_t end = std::min(path.find('/', begin), path.size());
      const std::string part = path.substr(0, end);
      std::vector<Node>& children = node->children;
      auto child = std::ranges::find(children, part, &Node::path);
      if (child == children.end())
        child = children.insert(child, Node{part, clock_, {}, {}});
      node = &*child;
      begin = end + 1;
    }
    return node;
  }

  // The tree has at most five levels.
  // NOLINTNEXTLINE(misc-no-recursion)
  static void Write(const Node& node, JsonWriter* json) {
    json->Begin('{');
    json->Name("Path").Add(node.path);
    json->Name("CreatedIndex").Add(node.index);
    json->Name("ModifiedIndex").Add(node.index);
    json->Name("ExpireTime").Add("0001-01-01T00:00:00Z");  // never
    json->Name("Value").Add(node.value.value_or(""));
    if (node.value) {
      json->Name("Children").AddNull();
    } else {
      json->Name("Children").Begin('{');
      for (const Node& child : node.children) {
        json->Name(child.path.substr(child.path.rfind('/') + 1));
        Write(child, json);
      }
      json->End('}');
    }
    json->End('}');
  }

  uint64_t clock_ = 0;
  Node root_ = {"/", 0, {}, {}};
};

void AddMember(const MemberRecord& member, TreeWriter* tree) {
  const std::string path = "/0/members/" + HexId(member.id.value());
  if (!member.name.empty() || !member.client_urls.empty()) {
    tree->AddValue(path + "/attributes",
                   EncodeAttributesJson(member.name, member.client_urls));
  }
  tree->AddValue(path + "/raftAttributes", EncodeRaftAttributesJson(member));
}

// The store's event history: a ring of a thousand empty slots.
void AddEmptyHistory(JsonWriter* json) {
  json->Begin('{');
  json->Name("EventHistory").Begin('{');
  json->Name("Queue").Begin('{');
  json->Name("Events").Begin('[');
  for (int i = 0; i < kEventCapacity; ++i) json->AddNull();
  json->End(']');
  for (const char* name : {"Size", "Front", "Back"}) json->Name(name).Add(0);
  json->Name("Capacity").Add(kEventCapacity);
  json->End('}');
  for (const char* name : {"StartIndex", "LastIndex"}) json->Name(name).Add(0);
  json->End('}');
  json->End('}');
}

void AddEmptyStats(JsonWriter* json) {
  json->Begin('{');
  for (const char* name :
       {"getsSuccess", "getsFail", "setsSuccess", "setsFail", "deleteSuccess",
        "deleteFail", "updateSuccess", "updateFail", "createSuccess",
        "createFail", "compareAndSwapSuccess", "compareAndSwapFail",
        "compareAndDeleteSuccess", "compareAndDeleteFail", "expireCount",
        "watchers"}) {
    json->Name(name).Add(0);
  }
  json->End('}');
}

}  // namespace

std::string EncodeV2Store(const Membership& membership, LogIndex index) {
  TreeWriter tree;
  tree.AddDirectory("/0");
  for (const auto& [id, member] : membership.members) AddMember(member, &tree);
  for (MemberId id : membership.removed) {
    tree.AddValue("/0/removed_members/" + HexId(id.value()), "");
  }
  if (!membership.cluster_version.empty()) {
    tree.AddValue("/0/version", membership.cluster_version);
  }
  tree.AddDirectory("/1");
  JsonWriter json = MemberJsonWriter();
  json.Begin('{');
  tree.Write(&json.Name("Root"));
  AddEmptyHistory(&json.Name("WatcherHub"));
  json.Name("CurrentIndex").Add(std::max(tree.clock(), index.value()));
  AddEmptyStats(&json.Name("Stats"));
  json.Name("CurrentVersion").Add(kStoreVersion);
  json.End('}');
  return json.Take();
}

namespace {

bool ParseId(std::string_view text, MemberId* id) {
  const auto number = ParseHex16(text);
  if (number) *id = MemberId(*number);
  return number.has_value();
}

Status UnknownKey(std::string_view path) {
  return FailedPreconditionError(
      Format("the v2 store has the key {}, which would be lost: strata has no "
             "v2 store",
             Printable(path)));
}

// Walks the tree and collects the known values.
class TreeReader {
 public:
  Status Walk(const OrderedJson& node, const std::string& path) {
    const OrderedJson* children = FindField(node, "Children");
    if (!node.is_object() || !(children == nullptr || children->is_object())) {
      return DataLossError(
          Format("the v2 store's node {} is damaged", Printable(path)));
    }
    if (children == nullptr) return Take(node, path);
    for (const auto& [name, child] : children->items()) {
      RETURN_IF_ERROR(Walk(child, path + "/" + name));
    }
    return Status::Ok();
  }

  // The tree orders ids as text, but equal memberships must compare equal.
  Membership Result() {
    std::ranges::sort(membership_.removed);
    return std::move(membership_);
  }

 private:
  Status Take(const OrderedJson& node, const std::string& path) {
    constexpr std::string_view kMembers = "/0/members/";
    constexpr std::string_view kRemoved = "/0/removed_members/";
    std::string value;
    if (!ReadString(FindField(node, "Value"), &value)) {
      return DataLossError(
          Format("the v2 store's node {} has no value", Printable(path)));
    }
    const std::string_view view = path;
    MemberId id;
    if (view == "/0/version") {
      membership_.cluster_version = value;
      return Status::Ok();
    }
    if (view.starts_with(kRemoved) &&
        ParseId(view.substr(kRemoved.size()), &id)) {
      membership_.removed.push_back(id);
      return Status::Ok();
    }
    if (view.starts_with(kMembers)) {
      return TakeMember(view, view.substr(kMembers.size()), value);
    }
    return UnknownKey(path);
  }

  Status TakeMember(std::string_view path, std::string_view rest,
                    const std::string& value) {
    const size_t slash = std::min(rest.find('/'), rest.size());
    const std::string_view what = rest.substr(slash);
    MemberId id;
    if (!ParseId(rest.substr(0, slash), &id) ||
        (what != "/attributes" && what != "/raftAttributes")) {
      return UnknownKey(path);
    }
    MemberRecord& member = membership_.members[id];
    const ParsedJson json(value);
    if (Status status = ReadMemberFields(*json, &member); !status.ok()) {
      return status.WithContext(path);
    }
    member.id = id;
    return Status::Ok();
  }

  Membership membership_;
};

}  // namespace

StatusOr<Membership> DecodeV2Store(std::string_view json) {
  // The only array is the history of a thousand events.
  const ParsedJson store(json, /*skip_arrays=*/true);
  const OrderedJson* root = FindField(*store, "Root");
  if (root == nullptr) return DataLossError("invalid v2 store");
  TreeReader reader;
  RETURN_IF_ERROR(reader.Walk(*root, ""));
  return reader.Result();
}

}  // namespace strata::snapshot
