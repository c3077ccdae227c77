#include "node/cluster/rejoin/protocol.h"

#include "base/bytes.h"
#include "base/etcd_errors.h"
#include "base/format.h"
#include "node/cluster/rejoin/fields.h"

namespace strata::node::rejoin {
namespace {

template <typename Visitor, typename T>
void StateFields(Visitor& field, T* state) {
  field("name", &state->name);
  field("nonce", &state->nonce);
  field("cluster", &state->cluster);
  field("id", &state->id);
  field("leader", &state->leader);
  field("members", &state->members);
  field("founders", &state->founders);
  field("level", &state->level);
  field("recoveryIDs", &state->recovery_ids);
  field("log", &state->log);
  field("movedLog", &state->moved_log);
  field("data", &state->data);
  field("restores", &state->restores);
}

template <typename Visitor, typename T>
void ApplicationFields(Visitor& field, T* application) {
  field("name", &application->name);
  field("peerURLs", &application->peer_urls);
  field("token", &application->token);
  field("nonce", &application->nonce);
  field("learner", &application->learner);
  field("binding", &application->binding);
  field("runningAs", &application->running_as);
}

Status Malformed(const std::string& what, const std::string& text) {
  return InvalidArgumentError(Format("invalid {}: {}", what, Printable(text)));
}

}  // namespace

std::string Encode(const PeerState& state) {
  FieldWriter writer;
  const auto condition = static_cast<uint64_t>(state.condition);
  writer("condition", &condition);
  StateFields(writer, &state);
  return writer.Text();
}

StatusOr<PeerState> DecodePeerState(const std::string& text) {
  FieldReader reader(text);
  PeerState state;
  uint64_t condition = UINT64_MAX;
  reader("condition", &condition);
  StateFields(reader, &state);
  if (!reader.ok() ||
      condition > static_cast<uint64_t>(PeerState::Condition::kRunning)) {
    return Malformed("member state", text);
  }
  state.condition = static_cast<PeerState::Condition>(condition);
  state.omits_log = !reader.Has("log");
  return state;
}

std::string Encode(const Application& application) {
  FieldWriter writer;
  ApplicationFields(writer, &application);
  return writer.Text();
}

StatusOr<Application> DecodeApplication(const std::string& text) {
  FieldReader reader(text);
  Application application;
  ApplicationFields(reader, &application);
  if (!reader.ok()) return Malformed("rejoin request", text);
  return application;
}

std::string Encode(const StatusOr<Admission>& reply) {
  FieldWriter writer;
  const Status& status = reply.status();
  const auto code = static_cast<uint64_t>(status.code());
  writer("code", &code);
  writer("error", &status.message());
  if (reply.ok()) AdmissionFields(writer, &*reply);
  return writer.Text();
}

StatusOr<Admission> DecodeAdmission(const std::string& text) {
  FieldReader reader(text);
  uint64_t code = UINT64_MAX;
  std::string error;
  Admission admission;
  reader("code", &code);
  reader("error", &error);
  AdmissionFields(reader, &admission);
  if (!reader.ok() || code > static_cast<uint64_t>(Code::kUnauthenticated)) {
    return Malformed("rejoin response", text);
  }
  if (code != 0) return ReceivedError(static_cast<Code>(code), error);
  return admission;
}

}  // namespace strata::node::rejoin
