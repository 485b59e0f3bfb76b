#include <queues/management/api.hpp>

#include <queues/broker/policy.hpp>
#include <queues/management/http_request.hpp>

#include <taskwire/error.hpp>
#include <taskwire/printable.hpp>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools::management {

namespace {

using nlohmann::json;

constexpr std::size_t page_size = 500; // the most that RabbitMQ allows
constexpr std::size_t page_count_max = 200;
constexpr const char* check_url =
    "check --api-url; the plugin rabbitmq_management usually listens on http://HOST:15672, and on "
    "hosted brokers on https://HOST";

api_error error_at(const api_address& address, const std::string& problem, std::string remedy,
                   exit_code code) {
    return api_error({printable(std::format("management API at {}: {}", address.url(), problem)),
                      std::move(remedy), code});
}

api_error connection_error(const api_address& address, const detail::diagnosis& failure) {
    std::string remedy = check_url;
    if (failure.code == errc::certificate_untrusted || failure.code == errc::tls_options_refused)
        remedy = "name the CA certificate to trust with ?cacertfile=FILE in --api-url";
    else if (failure.code == errc::certificate_wrong_name)
        remedy = "use one of the certificate's names in --api-url";
    return error_at(address, failure ? failure.text + ": " + failure.code.message() : failure.text,
                    remedy, exit_code::unavailable);
}

api_error status_error(const api_address& address, const http_response& response) {
    const std::string& user = address.connection.protocol.credentials.user;
    const std::string& vhost = address.connection.protocol.virtual_host;
    const std::string status = std::format("HTTP status {}", response.status);
    if (response.body.contains("Not management user"))
        return error_at(address, std::format("user '{}' lacks the tag 'management'", user),
                        "rabbitmqctl set_user_tags " + shell_operands({user, "management"}),
                        exit_code::no_permission);
    // RabbitMQ 4.3 answers 404 both for a forbidden vhost and for a missing vhost.
    if (response.status == HTTP_STATUS_NOT_FOUND && response.body.starts_with(R"({"error")"))
        return error_at(
            address,
            std::format("user '{}' has no access to vhost '{}', or it is missing", user, vhost),
            "check the user's permissions, and that --api-url names this broker",
            exit_code::no_permission);
    if (response.status == HTTP_STATUS_UNAUTHORIZED || response.status == HTTP_STATUS_FORBIDDEN)
        return error_at(address, std::format("user '{}' was refused ({})", user, status),
                        std::format("check the password, and that the user has the tag "
                                    "'management' and access to vhost '{}'",
                                    vhost),
                        exit_code::no_permission);
    if (response.status / 100 == 3)
        return error_at(address, std::format("redirects are not followed ({})", status),
                        "give the final URL in --api-url; it may need https://",
                        exit_code::configuration);
    if (response.status / 100 == 5 || response.status == HTTP_STATUS_TOO_MANY_REQUESTS)
        return error_at(address, status, "try again, or see the broker's log",
                        exit_code::unavailable);
    return error_at(address, status, check_url, exit_code::configuration);
}

/// The depth must be limited, because copying and printing a JSON value are recursive.
bool is_deeper_than(const json& value, int depth) {
    return value.is_structured() &&
           (depth == 0 || std::any_of(value.begin(), value.end(), [depth](const json& each) {
                return is_deeper_than(each, depth - 1);
            }));
}

/// Throws if the response has an entry of another vhost. That happens if a proxy decodes the path,
/// which turns /api/policies/%2F into the list for all vhosts. Filtering would be unsafe, because
/// such a list could also lack our vhost.
void check_vhosts(const api_address& address, const json& document) {
    const std::string& vhost = address.connection.protocol.virtual_host;
    for (const json& entry : document.contains("items") ? document.at("items") : document)
        if (entry.contains("vhost") && entry.at("vhost") != vhost)
            throw error_at(address,
                           std::format("a request for vhost '{}' was answered for vhost '{}'",
                                       vhost, entry.at("vhost").get<std::string>()),
                           "a proxy must pass %2F in the path unchanged; in nginx, give proxy_pass "
                           "no path, and set the broker's management.path_prefix instead",
                           exit_code::configuration);
}

/// Passes the JSON of a successful response to `read`, which need not validate it: a JSON exception
/// becomes an api_error.
template <class Read>
auto decode(const api_address& address, const http_response& response, Read read) {
    if (response.status != HTTP_STATUS_OK)
        throw status_error(address, response);
    const auto foreign = [&address] {
        return error_at(address, "the response is not that of RabbitMQ's API", check_url,
                        exit_code::configuration);
    };
    try {
        const json document = json::parse(response.body);
        if (is_deeper_than(document, 200))
            throw foreign();
        check_vhosts(address, document);
        return read(document);
    } catch (const json::exception&) {
        throw foreign();
    }
}

/// Returns the object under `key`, or an empty object. RabbitMQ writes some empty objects as [].
json object_in(const json& object, const char* key) {
    const json value = object.value(key, json());
    return value.empty() ? json::object_t() : value.get<json::object_t>();
}

std::vector<queue_info> read_queues(const json& list) {
    std::vector<queue_info> result;
    for (const json& each : list.get_ref<const json::array_t&>()) {
        queue_info& queue = result.emplace_back();
        each.at("name").get_to(queue.name);
        queue.arguments = object_in(each, "arguments");
        queue.type = each.value("type", "classic");
        queue.is_exclusive = each.value("exclusive", json()) == true;
    }
    return result;
}

/// The items of a page, and the number of items on all pages.
std::pair<std::vector<queue_info>, std::size_t> read_page(const json& page) {
    return {read_queues(page.at("items")), page.at("filtered_count").get<std::size_t>()};
}

std::vector<policy> read_policies(const json& list) {
    std::vector<policy> result;
    for (const json& each : list.get_ref<const json::array_t&>()) {
        policy& next = result.emplace_back();
        each.at("name").get_to(next.name);
        each.at("pattern").get_to(next.pattern);
        each.at("priority").get_to(next.priority);
        next.apply_to = each.value("apply-to", "all");
        next.definition = object_in(each, "definition");
    }
    return result;
}

std::string read_cluster_name(const json& overview) {
    return overview.at("cluster_name").get<std::string>();
}

/// True if `cluster_name` is the name of a node in `vhosts`. In a cluster without a configured
/// name, each node reports its own name as the cluster name, often with the domain appended.
bool has_node(const json& vhosts, const std::string& cluster_name) {
    for (const json& vhost : vhosts) {
        const json nodes = object_in(vhost, "cluster_state");
        for (const auto& node : nodes.items())
            if ((cluster_name + ".").starts_with(node.key() + ".") ||
                node.key().starts_with(cluster_name + "."))
                return true;
    }
    return false;
}

std::optional<std::uint64_t> read_queue_limit(const json& list) {
    const json limit =
        list.empty() ? json() : object_in(list.at(0), "value").value("max-queues", json());
    return limit.is_number_unsigned() ? std::optional(limit.get<std::uint64_t>()) : std::nullopt;
}

std::uint64_t read_held_back_count(const json& queue) {
    const std::uint64_t total = queue.at("messages");
    const std::uint64_t ready = queue.at("messages_ready");
    const std::uint64_t delivered = queue.at("messages_unacknowledged");
    return total - std::min(total, ready + delivered);
}

} // namespace

api::api(connection_pool& pool, api_address address)
    : pool_(pool),
      address_(std::move(address)),
      vhost_(percent_encoded(address_.connection.protocol.virtual_host)) {}

asio::awaitable<std::vector<queue_info>> api::queues(std::string prefix) {
    return list("queues/" + vhost_ +
                    "?disable_stats=true&columns=vhost,name,type,arguments,exclusive",
                std::move(prefix));
}

asio::awaitable<std::vector<std::string>> api::exchanges(std::string prefix) {
    const std::string path = "exchanges/" + vhost_ + "?disable_stats=true&columns=vhost,name";
    const std::vector<queue_info> items = co_await list(path, prefix);
    std::vector<std::string> names(items.size());
    std::ranges::transform(items, names.begin(), &queue_info::name);
    co_return names;
}

/// Unlike `messages_delayed`, the totals need no metrics collector, which would add its own lag.
asio::awaitable<std::uint64_t> api::count_held_back(std::string queue) {
    const http_response response =
        co_await get(std::format("queues/{}/{}?disable_stats=true&enable_queue_totals=true&columns="
                                 "messages,messages_ready,messages_unacknowledged",
                                 vhost_, percent_encoded(queue)));
    if (response.status == HTTP_STATUS_NOT_FOUND) // deleted since it was listed
        co_return 0;
    co_return decode(address_, response, read_held_back_count);
}

asio::awaitable<policy_set> api::policies() {
    policy_set result;
    result.facts = co_await identify();
    http_response response = co_await get("policies/" + vhost_);
    result.policies = decode(address_, response, read_policies);
    response = co_await get("operator-policies/" + vhost_);
    for (policy& each : decode(address_, response, read_policies)) {
        each.is_operator = true;
        result.policies.push_back(std::move(each));
    }
    co_return result;
}

asio::awaitable<std::optional<std::uint64_t>> api::queue_limit() {
    const http_response response = co_await get("vhost-limits/" + vhost_);
    co_return decode(address_, response, read_queue_limit);
}

/// The temporary queue is named like a reply queue. The random name cannot exist on another broker,
/// and the permissions that `topology` prints allow the user to declare it.
asio::awaitable<bool> api::prove_identity(control_channel& control, std::string work_queue) {
    uuid_source ids;
    const planned_queue marker = plan_reply_queue(work_queue, ids.next());
    const spec::queue::declare creation{.queue = marker.name(),
                                        .durable = false,
                                        .exclusive = true,
                                        .arguments = marker.arguments().view()};
    try {
        co_await control.request(creation);
    } catch (const error&) { // a permission, a limit of queues, or a ban on classic queues
        co_return false;
    }
    const std::vector<queue_info> listed = co_await queues(marker.name());
    if (listed.empty())
        throw other_broker(marker.name());
    const spec::queue::delete_ deletion{.queue = marker.name()};
    co_await control.request(deletion);
    co_return true;
}

void api::cancel() {
    for (const auto& each : requests_)
        if (const auto request = each.lock())
            request->cancel();
}

api_error api::other_broker(const std::string& queue) const {
    return error_at(address_, std::format("it does not list queue '{}', which exists", queue),
                    "check that --api-url and --url name the same broker",
                    exit_code::configuration);
}

/// Checks that the API belongs to the broker's cluster. The check compares cluster names, which
/// usually differ even between brokers with the same queues, such as staging and production.
asio::awaitable<broker_facts> api::identify() {
    if (facts_)
        co_return *facts_;
    const table server = co_await pool_.server_properties();
    const auto field = server.view().find("cluster_name");
    const std::string broker_cluster(field ? field->as_string().value_or("") : "");
    http_response response = co_await get("overview?disable_stats=true&columns=cluster_name");
    const std::string api_cluster = decode(address_, response, read_cluster_name);
    if (api_cluster != broker_cluster) {
        response = co_await get("vhosts?disable_stats=true&columns=cluster_state");
        if (!decode(address_, response,
                    [&broker_cluster](const json& list) { return has_node(list, broker_cluster); }))
            throw error_at(
                address_,
                std::format("it belongs to cluster '{}', but the broker to '{}'", api_cluster,
                            broker_cluster),
                "check --api-url and --url; if this is one cluster, name it with rabbitmqctl "
                "set_cluster_name",
                exit_code::configuration);
    }
    co_return facts_.emplace(detail::describe_broker(server));
}

asio::awaitable<http_response> api::get(std::string path) {
    if (!address_.has_own_login)
        address_.connection.protocol.credentials = pool_.credentials();
    const auto request = std::make_shared<http_request>(pool_.executor(), address_.connection,
                                                        address_.path + "/api/" + path);
    std::erase_if(requests_, [](const auto& each) { return each.expired(); });
    requests_.push_back(request);
    http_response response = co_await request->run();
    if (response.status == 0)
        throw connection_error(address_, response.failure);
    co_return response;
}

/// Fetches a list page by page. If the list changes between two requests, an item can move to
/// another page and be missed. When the pages show such a change, the whole list is fetched again
/// in one request.
asio::awaitable<std::vector<queue_info>> api::list(std::string path, std::string prefix) {
    co_await identify();
    const std::string paged_path =
        std::format("{}&sort=name&use_regex=true&name={}&page_size={}&page=", path,
                    percent_encoded("^" + quoted_for_pattern(prefix)), page_size);
    http_response response = co_await get(paged_path + "1");
    std::vector<queue_info> result;
    std::size_t total = 0;
    std::tie(result, total) = decode(address_, response, read_page);
    for (std::size_t number = 2; result.size() < total && number <= page_count_max; ++number) {
        response = co_await get(paged_path + std::to_string(number));
        if (response.status == HTTP_STATUS_BAD_REQUEST) // the page no longer exists
            break;
        const auto page = decode(address_, response, read_page);
        if (page.second != total)
            break;
        result.insert(result.end(), page.first.begin(), page.first.end());
    }
    std::ranges::sort(result, {}, &queue_info::name);
    if (result.size() != total ||
        std::ranges::adjacent_find(result, {}, &queue_info::name) != result.end()) {
        response = co_await get(path);
        result = decode(address_, response, read_queues);
        std::ranges::sort(result, {}, &queue_info::name);
    }
    // Filter again: the broker's name filter ignores case, and applies only to paged requests.
    std::erase_if(result, [&](const queue_info& each) { return !each.name.starts_with(prefix); });
    co_return result;
}

} // namespace taskwire::tools::management
