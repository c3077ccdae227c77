#include "node/cluster/rejoin/recovery_call.h"

#include "node/cluster/rejoin/fields.h"

namespace strata::node::rejoin {
namespace {

constexpr size_t kMaxRecoverRequestBytes = 64 << 10;

template <typename Visitor, typename T>
void RequestFields(Visitor& field, T* request) {
  field("user", &request->user);
  field("password", &request->password);
  field("id", &request->id);
  field("from", &request->from);
  field("initialCluster", &request->initial_cluster);
  field("token", &request->token);
  field("member", &request->member);
  field("lastIndex", &request->last_index);
  field("skipRevisions", &request->skip_revisions);
}

template <typename Visitor, typename T>
void SurvivorFields(Visitor& field, T* survivor) {
  field("name", &survivor->name);
  field("id", &survivor->id);
  field("cluster", &survivor->cluster);
  field("history", &survivor->history);
  field("leader", &survivor->leader);
  field("lastTerm", &survivor->last_term);
  field("lastIndex", &survivor->last_index);
  field("revision", &survivor->revision);
  field("members", &survivor->members);
  field("connected", &survivor->connected);
  field("lostQuorum", &survivor->lost_quorum);
  field("refused", &survivor->refused);
  field("damage", &survivor->damage);
  field("token", &survivor->token);
  field("autoRejoin", &survivor->auto_rejoin);
  field("peerURLs", &survivor->peer_urls);
  field("keepsHistory", &survivor->keeps_history);
  field("recoveryID", &survivor->recovery_id);
  field("archivedRevision", &survivor->archived_revision);
  field("archiveError", &survivor->archive_error);
  field("data", &survivor->data);
}

}  // namespace

std::string Encode(const RecoverRequest& request) {
  FieldWriter writer;
  RequestFields(writer, &request);
  return writer.Text();
}

std::string Encode(const Survivor& survivor) {
  FieldWriter writer;
  SurvivorFields(writer, &survivor);
  return writer.Text();
}

StatusOr<RecoverRequest> DecodeRecoverRequest(std::string_view bytes) {
  FieldReader reader(std::string(bytes.substr(0, kMaxRecoverRequestBytes)));
  RecoverRequest request;
  RequestFields(reader, &request);
  if (reader.ok()) return request;
  return InvalidArgumentError("cannot decode the request to recover");
}

StatusOr<Survivor> DecodeSurvivor(const std::string& text) {
  FieldReader reader(text);
  Survivor survivor;
  SurvivorFields(reader, &survivor);
  if (reader.ok()) return survivor;
  return DataLossError("cannot decode the member's state");
}

}  // namespace strata::node::rejoin
