#include "node/cluster/members/entry_form.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "base/wire.h"
#include "node/common/options.h"
#include "node/directory/opening.h"
#include "node/proto/raft_internal.pb.h"
#include "node/state/command.h"
#include "snapshot/snap_file.h"
#include "strata/level.h"

namespace strata::node {
namespace {

using etcdserverpb::InternalRaftRequest;

// A v2 request is logged bare or inside an InternalRaftRequest.
static_assert(int{etcdserverpb::Request::kMethodFieldNumber} ==
              int{InternalRaftRequest::kV2FieldNumber});

bool MayBeInOtherForm(const raft::Entry& entry, EntryForm form) {
  if (entry.type != raft::EntryType::kNormal) return false;
  wire::Reader reader(entry.data);
  for (wire::Field field; reader.Next(&field);) {
    switch (field.number) {
      case InternalRaftRequest::kV2FieldNumber:
        return form != EntryForm::kV2;
      case InternalRaftRequest::kClusterVersionSetFieldNumber:
      case InternalRaftRequest::kClusterMemberAttrSetFieldNumber:
        return form != EntryForm::kTyped;
      default:
        break;
    }
  }
  return false;
}

// Returns nullopt if `v2` sets neither attributes nor the cluster version.
std::optional<std::string> AsTyped(const etcdserverpb::Request& v2) {
  const StatusOr<V2Put> put = ParseV2Put(v2);
  if (!put.ok()) return std::nullopt;
  InternalRaftRequest typed;
  if (put->kind == V2Put::Kind::kClusterVersion) {
    typed = ClusterVersionRequest(Level::V3_6(), put->value);
  } else {
    const StatusOr<snapshot::MemberRecord> attributes =
        snapshot::DecodeMemberJson(put->value);
    if (!attributes.ok()) return std::nullopt;
    NodeOptions member;
    member.name = attributes->name;
    member.advertise_client_urls = attributes->client_urls;
    typed = SelfAttributesRequest(Level::V3_6(), put->member, member);
  }
  typed.mutable_header()->set_id(v2.id());
  return typed.SerializeAsString();
}

// Returns nullopt if `typed` sets neither attributes nor the cluster version.
std::optional<std::string> AsV2(const InternalRaftRequest& typed) {
  InternalRaftRequest wrapped;
  if (typed.has_cluster_version_set()) {
    wrapped =
        ClusterVersionRequest(Level::V3_4(), typed.cluster_version_set().ver());
  } else if (typed.has_cluster_member_attr_set()) {
    const auto& set = typed.cluster_member_attr_set();
    const auto& urls = set.member_attributes().client_urls();
    NodeOptions member;
    member.name = set.member_attributes().name();
    member.advertise_client_urls.assign(urls.begin(), urls.end());
    wrapped =
        SelfAttributesRequest(Level::V3_4(), MemberId(set.member_id()), member);
  } else {
    return std::nullopt;
  }
  wrapped.mutable_v2()->set_id(typed.header().id());
  return wrapped.v2().SerializeAsString();
}

void ConvertEntry(EntryForm form, raft::Entry* entry) {
  Outline outline;
  if (!DecodeOutline(*entry, &outline).ok()) return;
  const auto* const request = outline.request();
  if (request == nullptr) return;
  std::optional<std::string> data =
      form == EntryForm::kTyped ? AsTyped(request->v2()) : AsV2(*request);
  if (data) entry->data = *std::move(data);
}

class FormAdapter final : public raft::EntryAdapter {
 public:
  void SetRelease(std::string_view server_version) override {
    form_ = EntryFormFor(server_version);
  }
  bool NeedsConversion(const raft::Message& message) const override {
    return node::NeedsConversion(message, form_);
  }
  std::optional<raft::Message> Convert(
      const raft::Message& message) const override {
    return ConvertEntries(message, form_);
  }

 private:
  std::atomic<EntryForm> form_ = EntryForm::kUnknown;
};

}  // namespace

std::unique_ptr<raft::EntryAdapter> NewEntryAdapter() {
  return std::make_unique<FormAdapter>();
}

EntryForm EntryFormFor(std::string_view server_version) {
  const StatusOr<Level> level = Level::OfClusterVersion(server_version);
  if (!level.ok()) {
    const bool is_newer = level.status().code() == Code::kFailedPrecondition;
    return is_newer ? EntryForm::kTyped : EntryForm::kUnknown;
  }
  return level->ProposesV2Requests() ? EntryForm::kV2 : EntryForm::kTyped;
}

bool NeedsConversion(const raft::Message& message, EntryForm form) {
  const bool has_log_entries = message.type == raft::MessageType::kAppend ||
                               message.type == raft::MessageType::kPropose;
  return has_log_entries &&
         std::ranges::any_of(message.entries, [form](const raft::Entry& entry) {
           return MayBeInOtherForm(entry, form);
         });
}

std::optional<raft::Message> ConvertEntries(raft::Message message,
                                            EntryForm form) {
  if (form == EntryForm::kUnknown) return std::nullopt;
  if (!NeedsConversion(message, form)) return message;
  for (raft::Entry& entry : message.entries) {
    if (MayBeInOtherForm(entry, form)) ConvertEntry(form, &entry);
  }
  return message;
}

}  // namespace strata::node
