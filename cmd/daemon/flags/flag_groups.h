#pragma once

#include "base/cli/flags.h"
#include "cmd/daemon/flags/command_line.h"

// Each function adds one section of `stratad --help`. The options must outlive
// the flags, and hold the defaults when the function is called.
namespace strata::daemon {

// member_flags.cc
void AddMemberFlags(StratadOptions* options, line::Flags* flags);

// archive_flags.cc
void AddArchiveFlags(ArchiveOptions* archive, line::Flags* flags);
void AddStandbyFlags(server::StandbyOptions* standby, line::Flags* flags);

// recovery_flags.cc
void AddRecoveryFlags(server::ServerOptions* options, line::Flags* flags);

// replication_flags.cc. CompleteReplication runs once all flags are set, and
// refuses those that do not apply with --replication-url.
void AddReplicationFlags(StratadOptions* options, line::Flags* flags);
Status CompleteReplication(const line::Flags& flags, StratadOptions* options);

// backend_flags.cc
void AddBackendFlags(StratadOptions* options, line::Flags* flags);

// cluster_flags.cc
void AddClusteringFlags(StratadOptions* options, line::Flags* flags);
void AddSnapshotSendFlags(StratadOptions* options, line::Flags* flags);
void AddCorruptionFlags(StratadOptions* options, line::Flags* flags);
void AddLeaseFlags(StratadOptions* options, line::Flags* flags);

// service_flags.cc. AddGrpcFlags continues the current section.
void AddGrpcFlags(rpc::GrpcServerOptions* grpc, line::Flags* flags);
void AddSecurityFlags(StratadOptions* options, line::Flags* flags);
void AddHttpFlags(StratadOptions* options, line::Flags* flags);

}  // namespace strata::daemon
