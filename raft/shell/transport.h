#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "raft/message.h"

namespace strata::raft {

// Carries messages to the other members. It may lose, delay, reorder and repeat
// them; raft expects no more of it. But a proposal (kPropose) is not repeated:
// it would be applied twice. Over HTTP in rpc/peer/, a fake network in the
// simulator.

// An outgoing snapshot: a message of kind kSnapshot and the database that
// belongs to it.
struct OutgoingSnapshot {
  using Sink = std::function<Status(std::string_view bytes)>;

  Message message;
  // Writes the database, piece by piece, until the sink fails. Blocks: to be
  // called once, on a thread for such work. Dropped uncalled if the transport
  // gives up before.
  std::function<Status(const Sink& sink)> write_database;
  uint64_t database_bytes = 0;  // an estimate
  // A smaller form of the database, which may replace the two fields above if
  // the receiver takes its format (Receiver::CompressedFormat).
  struct Compressed {
    uint32_t format = 0;  // 0: there is none
    std::function<Status(const Sink& sink)> write = {};
    uint64_t bytes = 0;
  };
  Compressed compressed = {};
  // Returns the fraction of the database that should have been sent by now, so
  // that the snapshot is not too old when it arrives. A value of 1 or more
  // means all of it. The sender exceeds its rate limit to keep up with this
  // fraction. Any thread.
  std::function<double()> due = [] { return 0.0; };
  // Reports whether the whole snapshot arrived. Called once, on any thread.
  std::function<void(bool ok)> done;
};

// Stores the database of an incoming snapshot. One thread at a time.
class IncomingSnapshot {
 public:
  virtual ~IncomingSnapshot() = default;  // removes an unfinished file
  virtual Status Write(std::string_view bytes) = 0;
  // Makes the complete database durable, then hands the message to raft.
  virtual Status Finish() = 0;
};

// Receives what other members send. Called on any thread. Only Write and Finish
// above may block.
class Receiver {
 public:
  virtual ~Receiver() = default;
  // Returns false if the message is dropped because too many are queued.
  virtual bool Receive(Message message) = 0;
  virtual StatusOr<std::unique_ptr<IncomingSnapshot>> ReceiveSnapshot(
      Message message) = 0;
  // The version of the compressed file format in which this member would store
  // a snapshot; 0 if it would store it plain.
  virtual uint32_t CompressedFormat() const { return 0; }
  // Messages to `member` are not getting through.
  virtual void Unreachable(MemberId member) = 0;
  // The process of `member` was running and has gone: nothing listens at its
  // addresses.
  virtual void Gone(MemberId member) = 0;
  // Whether `member` was removed from the cluster. Its new connections are then
  // refused, but its open streams still deliver, so that a removed leader can
  // transfer leadership.
  virtual bool IsRemoved(MemberId member) const = 0;
  // Another member says that this one has been removed.
  virtual void RemovedHere() = 0;
};

// Decides which processes a member talks to. Both ends of a connection send a
// greeting, which is empty from etcd and from older releases. Any thread.
class Handshake {
 public:
  virtual ~Handshake() = default;

  virtual std::string Greet(MemberId to) const = 0;
  // Checks the greeting of the process that responded when this member dialed
  // the URLs of `member`, even if that process refused the call. If this
  // returns an error, the rest of the response is ignored.
  virtual Status Dialed(MemberId member, std::string_view greeting) = 0;
  // Checks the greeting of a caller that claims to be `member`. Returns
  // Unauthenticated if the caller would first have to respond at that member's
  // URLs and has not, or not yet. Returns Unavailable while the caller is still
  // being checked.
  virtual Status Called(MemberId member, std::string_view greeting) = 0;
  // Whether the connections to `member` should end.
  virtual bool Refuses(MemberId member) const = 0;
};

// Converts outgoing entries to a form that one peer's release understands. Any
// thread.
class EntryAdapter {
 public:
  using Factory = std::unique_ptr<EntryAdapter> (*)();

  virtual ~EntryAdapter() = default;
  virtual void SetRelease(std::string_view server_version) = 0;
  // False if the message can be sent as it is. Cheap.
  virtual bool NeedsConversion(const Message& message) const = 0;
  // Empty if the message must not be sent yet.
  virtual std::optional<Message> Convert(const Message& message) const = 0;
};

class Transport {
 public:
  virtual ~Transport() = default;

  // Sets the handshake that checks all connections, even before Start. Null
  // accepts every peer. Blocks until no call to the previous handshake is
  // running.
  virtual void SetHandshake(Handshake* /*handshake*/) {}
  // Begins to deliver to `receiver`, which outlives the transport or its Stop.
  virtual void Start(Receiver* receiver) = 0;
  // Blocks until no call to the receiver is running. None follows.
  virtual void Stop() = 0;

  // The following may be called on any thread; none of them blocks.

  // Sends in order, best effort. A message that does not fit into its member's
  // bounded queue is dropped, and Receiver::Unreachable reports that.
  virtual void Send(std::vector<Message> messages) = 0;
  virtual void SendSnapshot(OutgoingSnapshot snapshot) = 0;

  // Adds or updates a peer. Setting new URLs drops the old connections.
  virtual void SetPeer(MemberId member, std::vector<std::string> urls) = 0;
  virtual void RemovePeer(MemberId member) = 0;
  // Whether the connections to `member` work at present.
  virtual bool Active(MemberId member) const = 0;
  // Whether a connection that this member opens to the URLs of `member` works.
  // A member can be Active without that, but then gets no snapshots or
  // forwarded calls.
  virtual bool Reaches(MemberId member) const { return Active(member); }
};

}  // namespace strata::raft
