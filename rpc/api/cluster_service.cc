#include "rpc/api/cluster_service.h"

#include "rpc/api/header.h"

namespace strata::rpc {
namespace {

void FillMember(const snapshot::MemberRecord& member,
                etcdserverpb::Member* out) {
  out->set_id(member.id.value());
  out->set_name(member.name);
  for (const std::string& url : member.peer_urls) out->add_peerurls(url);
  for (const std::string& url : member.client_urls) out->add_clienturls(url);
  // A learner with becomes_voter was added as a voter, so it is shown as one.
  out->set_islearner(member.is_learner && !member.becomes_voter);
}

// No key is involved: etcd leaves the revision out.
void FillClusterHeader(node::Node* node, etcdserverpb::ResponseHeader* out) {
  ResponseHeader header = CurrentHeader(node);
  header.revision = Revision(0);
  FillHeader(header, out);
}

template <typename Response>
std::string MembersAnswer(node::Node* node,
                          const snapshot::Membership& membership) {
  Response response;
  FillClusterHeader(node, response.mutable_header());
  for (const auto& [id, member] : membership.members) {
    FillMember(member, response.add_members());
  }
  return response.SerializeAsString();
}

template <typename Response>
node::Node::MembersReply AnswerWith(node::Node* node, Reply reply) {
  return [node, reply = std::move(reply)](
             const StatusOr<snapshot::Membership>& members) {
    if (!members.ok()) return reply(members.status());
    reply(MembersAnswer<Response>(node, *members));
  };
}

template <typename Request>
std::vector<std::string> UrlsOf(const Request& request) {
  return {request.peerurls().begin(), request.peerurls().end()};
}

}  // namespace

std::vector<UnaryMethod> ClusterService::Methods() {
  const std::string cluster = "/etcdserverpb.Cluster/";
  return {
      MakeUnary(cluster + "MemberAdd", this, &ClusterService::MemberAdd),
      MakeUnary(cluster + "MemberRemove", this, &ClusterService::MemberRemove),
      MakeUnary(cluster + "MemberUpdate", this, &ClusterService::MemberUpdate),
      MakeUnary(cluster + "MemberList", this, &ClusterService::MemberList),
      MakeUnary(cluster + "MemberPromote", this,
                &ClusterService::MemberPromote)};
}

void ClusterService::MemberAdd(etcdserverpb::MemberAddRequest* request,
                               Reply reply) {
  node_->AddMember(
      UrlsOf(*request), request->islearner(),
      [node = node_, reply = std::move(reply)](
          const StatusOr<snapshot::MemberRecord>& added) {
        if (!added.ok()) return reply(added.status());
        etcdserverpb::MemberAddResponse response;
        FillClusterHeader(node, response.mutable_header());
        FillMember(*added, response.mutable_member());
        for (const auto& [id, member] : node->membership().members) {
          FillMember(member, response.add_members());
        }
        reply(response.SerializeAsString());
      });
}

void ClusterService::MemberRemove(etcdserverpb::MemberRemoveRequest* request,
                                  Reply reply) {
  node_->RemoveMember(
      MemberId(request->id()),
      AnswerWith<etcdserverpb::MemberRemoveResponse>(node_, std::move(reply)));
}

void ClusterService::MemberUpdate(etcdserverpb::MemberUpdateRequest* request,
                                  Reply reply) {
  node_->UpdateMember(
      MemberId(request->id()), UrlsOf(*request),
      AnswerWith<etcdserverpb::MemberUpdateResponse>(node_, std::move(reply)));
}

void ClusterService::MemberPromote(const node::Credentials& credentials,
                                   etcdserverpb::MemberPromoteRequest* request,
                                   Reply reply) {
  node::Promotion promotion = {.id = MemberId(request->id())};
  // While auth is off the credentials have not been checked.
  if (node_->auth()->store().enabled()) {
    promotion.token = credentials.token;
    promotion.by_certificate =
        credentials.token.empty() && !credentials.certificate_name.empty();
  }
  node_->Promote(promotion, AnswerWith<etcdserverpb::MemberPromoteResponse>(
                                node_, std::move(reply)));
}

void ClusterService::MemberList(const node::Credentials& credentials,
                                etcdserverpb::MemberListRequest* request,
                                Reply reply) {
  if (!request->linearizable()) return AnswerMemberList(reply);
  node_->ReadIndex(
      [this, credentials, reply = std::move(reply)](const Status& read) {
        // This member may only now have learned that auth is on.
        const Status status =
            read.ok() ? node_->auth()->CheckMemberList(credentials) : read;
        if (!status.ok()) return reply(status);
        AnswerMemberList(reply);
      });
}

void ClusterService::AnswerMemberList(const Reply& reply) const {
  reply(MembersAnswer<etcdserverpb::MemberListResponse>(node_,
                                                        node_->membership()));
}

}  // namespace strata::rpc
