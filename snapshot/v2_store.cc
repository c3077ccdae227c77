#include <algorithm>
#include <string>
#include <string_view>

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
    OrderedJson* node = Descend(path);
    (*node)["Value"] = value;
    (*node)["Children"] = nullptr;
    (*node)["CreatedIndex"] = ++clock_;
    (*node)["ModifiedIndex"] = clock_;
  }
  void AddDirectory(const std::string& path) { Descend(path); }

  uint64_t clock() const { return clock_; }
  OrderedJson Take() { return std::move(root_); }

 private:
  OrderedJson NewNode(std::string path) const {
    OrderedJson node = OrderedJson::object();
    node["Path"] = std::move(path);
    node["CreatedIndex"] = clock_;
    node["ModifiedIndex"] = clock_;
    node["ExpireTime"] = "0001-01-01T00:00:00Z";  // never
    node["Value"] = "";
    node["Children"] = OrderedJson::object();
    return node;
  }

  OrderedJson* Descend(const std::string& path) {
    OrderedJson* node = &root_;
    for (size_t begin = 1; begin < path.size();) {
      const size_t end = std::min(path.find('/', begin), path.size());
      OrderedJson& children = (*node)["Children"];
      const std::string name = path.substr(begin, end - begin);
      if (!children.contains(name)) {
        children[name] = NewNode(path.substr(0, end));
      }
      node = &children[name];
      begin = end + 1;
    }
    return node;
  }

  uint64_t clock_ = 0;
  OrderedJson root_ = NewNode("/");
};

void AddMember(const MemberRecord& member, TreeWriter* tree) {
  const std::string path = "/0/members/" + HexId(member.id.value());
  OrderedJson raft_attributes = OrderedJson::object();
  AddRaftAttributes(member, &raft_attributes);
  if (!member.name.empty() || !member.client_urls.empty()) {
    OrderedJson attributes = OrderedJson::object();
    AddAttributes(member, &attributes);
    tree->AddValue(path + "/attributes", DumpLikeGo(attributes));
  }
  tree->AddValue(path + "/raftAttributes", DumpLikeGo(raft_attributes));
}

// The store's event history: a ring of a thousand empty slots.
std::string EmptyHistory() {
  std::string json = R"({"EventHistory":{"Queue":{"Events":[null)";
  for (int i = 1; i < kEventCapacity; ++i) json += ",null";
  json += R"(],"Size":0,"Front":0,"Back":0,"Capacity":)";
  json += std::to_string(kEventCapacity);
  json += R"(},"StartIndex":0,"LastIndex":0}})";
  return json;
}

OrderedJson EmptyStats() {
  OrderedJson stats = OrderedJson::object();
  for (const char* name :
       {"getsSuccess", "getsFail", "setsSuccess", "setsFail", "deleteSuccess",
        "deleteFail", "updateSuccess", "updateFail", "createSuccess",
        "createFail", "compareAndSwapSuccess", "compareAndSwapFail",
        "compareAndDeleteSuccess", "compareAndDeleteFail", "expireCount",
        "watchers"}) {
    stats[name] = 0;
  }
  return stats;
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
  const uint64_t index_now = std::max(tree.clock(), index.value());
  return "{\"Root\":" + DumpLikeGo(tree.Take()) +
         ",\"WatcherHub\":" + EmptyHistory() +
         ",\"CurrentIndex\":" + std::to_string(index_now) +
         ",\"Stats\":" + DumpLikeGo(EmptyStats()) +
         ",\"CurrentVersion\":" + std::to_string(kStoreVersion) + "}";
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
