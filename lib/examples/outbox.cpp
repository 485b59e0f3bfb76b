// Relays a transactional outbox. A program adds a row in the transaction that changes its data:
//   CREATE TABLE outbox (id INTEGER PRIMARY KEY AUTOINCREMENT, exchange, routing_key, body, error)
// The relay deletes a row once it is confirmed, and gives it an error if it cannot be published.
#include <cstdlib>
#include <iostream>
#include <thread>

#include <sqlite3.h>
#include <taskwire/blocking.hpp>

using namespace std::chrono_literals;
using row = std::vector<std::string>;

static std::vector<row> query(sqlite3* database, const char* sql, const row& values = {}) {
    sqlite3_stmt* statement = nullptr;
    const int status = sqlite3_prepare_v2(database, sql, -1, &statement, nullptr);
    for (int index = 0; const auto& value : values)
        sqlite3_bind_text(statement, ++index, value.c_str(), -1, SQLITE_STATIC);
    std::vector<row> rows;
    while (status == SQLITE_OK && sqlite3_step(statement) == SQLITE_ROW) {
        row& columns = rows.emplace_back();
        for (int index = 0; index < sqlite3_column_count(statement); ++index) {
            const auto* bytes = static_cast<const char*>(sqlite3_column_blob(statement, index));
            columns.emplace_back(bytes, bytes + sqlite3_column_bytes(statement, index));
        }
    }
    if (sqlite3_finalize(statement) != SQLITE_OK || status != SQLITE_OK)
        throw std::runtime_error{sqlite3_errmsg(database)};
    return rows;
}

int main(int argc, char** argv) try {
    sqlite3* database = nullptr;
    if (argc != 2 ||
        sqlite3_open_v2(argv[1], &database, SQLITE_OPEN_READWRITE, nullptr) != SQLITE_OK)
        throw std::invalid_argument{"usage: outbox EXISTING_DATABASE"};
    sqlite3_busy_timeout(database, 30'000);
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};
    const auto publisher = client.open_publisher();
    client.stop_on_signals();
    constexpr auto forever = std::chrono::milliseconds::max(); // but a stop ends the wait
    for (std::string last_id = "0"; !client.stop_requested();) {
        const auto rows = query(database,
                                "SELECT id, exchange, routing_key, body FROM outbox "
                                "WHERE error IS NULL AND id > ? ORDER BY id LIMIT 500",
                                {last_id});
        const taskwire::blocking::batch batch{publisher};
        for (const row& each : rows)
            batch.publish({.exchange = each[1], .routing_key = each[2]}, {.message_id = each[0]},
                          each[3], forever);
        const auto failed = batch.wait(forever);
        query(database, "BEGIN");
        for (std::size_t index = 0, next = 0; index < rows.size(); ++index)
            if (next == failed.size() || failed[next].index != index)
                query(database, "DELETE FROM outbox WHERE id = ?", {rows[index][0]});
            else if (const auto& outcome = failed[next++].outcome; !outcome.retryable())
                query(database, "UPDATE outbox SET error = ? WHERE id = ?",
                      {to_string(outcome), rows[index][0]});
        query(database, "COMMIT");
        last_id = rows.size() == 500 ? rows.back()[0] : "0"; // a full queue holds up no other
        if (last_id == "0" && rows.size() == failed.size())
            std::this_thread::sleep_for(200ms);
    }
    sqlite3_close(database);
} catch (const std::exception& what) {
    std::cerr << "outbox: " << what.what() << '\n';
    return 1;
}
