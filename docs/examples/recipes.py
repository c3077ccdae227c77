"""Mappings, transactions, locks and elections. It creates the directory `data`."""
import datetime

import strata

db = strata.open("data", keep_age="7d", quota_bytes="4GiB")

users = db.mapping("users/")
users["ann"] = {"city": "Oslo"}
users.set("guest", {"city": None}, ttl=datetime.timedelta(hours=2))
with users.view() as before:  # or view(at=datetime.timedelta(minutes=5)), for five minutes ago
    users.modify("ann", lambda user: user | {"city": "Rome"})
    print(before["ann"], users["ann"])  # {'city': 'Oslo'} {'city': 'Rome'}

accounts = db.mapping("accounts/")
accounts.update(ann=100, bob=100)


def transfer(txn: strata.Transaction) -> None:
    balances = accounts.within(txn)
    if balances["ann"] < 30:
        raise ValueError("not enough money")  # nothing is written
    balances["ann"] -= 30
    balances["bob"] += 30


db.transact(transfer)
print(dict(accounts))  # {'ann': 70, 'bob': 130}

with db.exclusive() as txn:
    for record in txn.iterator(prefix=b"accounts/"):
        if record.value == b"0":
            txn.delete(record.key)

with db.lock("locks/report", timeout=60) as lock:
    def publish(txn: strata.Transaction) -> None:
        txn.require(lock)  # fails if another process has the lock by now
        txn.put(b"report", b"all is well")

    db.transact(publish)

with db.campaign("scheduler", b"10.0.0.7:80") as election:  # waits until this process leads
    print(db.leader("scheduler") == strata.Leader(election.key, b"10.0.0.7:80", election.token))  # True

db.close()
