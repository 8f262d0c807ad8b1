--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: imroute; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA imroute;


--
-- Name: count_usage(); Type: FUNCTION; Schema: imroute; Owner: -
--

CREATE FUNCTION imroute.count_usage() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
	if tg_op <> 'INSERT' then
		update imroute.usage u set bytes = u.bytes - less.bytes, messages = u.messages - less.messages
		from (select split_part(split_part(conversation, '/', 1), ':', 1) as tenant, sum(size) as bytes, count(*) as messages from old_rows where kind = 1 group by 1) as less
		where u.tenant = less.tenant;
	end if;
	if tg_op <> 'DELETE' then
		insert into imroute.usage as u (tenant, bytes, messages)
		select split_part(split_part(conversation, '/', 1), ':', 1), sum(size), count(*) from new_rows where kind = 1 group by 1
		on conflict (tenant) do update set bytes = u.bytes + excluded.bytes, messages = u.messages + excluded.messages;
	end if;
	return null;
end $$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: change; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.change (
    at bigint NOT NULL,
    conversation text NOT NULL COLLATE pg_catalog."C",
    place bigint NOT NULL,
    kind smallint NOT NULL,
    author text NOT NULL,
    seq bigint NOT NULL,
    sender bigint NOT NULL,
    id bigint NOT NULL,
    "time" timestamp with time zone NOT NULL,
    gone boolean DEFAULT false NOT NULL,
    refs jsonb,
    payload bytea,
    size integer GENERATED ALWAYS AS ((100 + COALESCE(octet_length(payload), 0))) STORED
);


--
-- Name: conversation; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.conversation (
    name text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL,
    at bigint NOT NULL
);


--
-- Name: deletion; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.deletion (
    conversation text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL,
    at bigint NOT NULL
);


--
-- Name: ledger; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.ledger (
    key bytea NOT NULL,
    value bytea NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: life; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.life (
    began bigint NOT NULL,
    ended bigint NOT NULL,
    cluster bigint NOT NULL,
    timeline text NOT NULL,
    xid xid DEFAULT (pg_current_xact_id())::xid NOT NULL
);


--
-- Name: member; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.member (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    joined bigint NOT NULL,
    read bigint NOT NULL,
    seen bigint NOT NULL,
    changed bigint NOT NULL
);


--
-- Name: note; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.note (
    conversation text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    value bytea,
    size integer NOT NULL,
    at bigint NOT NULL,
    place bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: progress; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.progress (
    version integer NOT NULL,
    term bigint DEFAULT 0 NOT NULL,
    last bigint DEFAULT 0 NOT NULL,
    pushed bigint DEFAULT 0 NOT NULL,
    generation integer DEFAULT 0 NOT NULL,
    life jsonb
);


--
-- Name: rule; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.rule (
    scope text NOT NULL COLLATE pg_catalog."C",
    rules bytea NOT NULL
);


--
-- Name: sender; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.sender (
    sender bigint NOT NULL,
    id bigint NOT NULL,
    "time" timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Name: span; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.span (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    joined bigint NOT NULL,
    until bigint NOT NULL,
    left_at bigint NOT NULL,
    cleared bigint NOT NULL
);


--
-- Name: usage; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.usage (
    tenant text NOT NULL COLLATE pg_catalog."C",
    bytes bigint DEFAULT 0 NOT NULL,
    messages bigint DEFAULT 0 NOT NULL,
    quota bigint DEFAULT 0 NOT NULL
);


--
-- Data for Name: change; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.change VALUES (1798533769525001, '/alice/bob', 1, 1, 'alice', 1, 7775110534367311118, 1, '2026-12-29 08:42:49.75+00', false, NULL, '\x68656c6c6f20626f62', DEFAULT);
INSERT INTO imroute.change VALUES (1798533769525002, ':board', 0, 4, 'alice', 0, 0, 0, '2026-12-29 08:42:49.774+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533769525004, '/alice/carol', 1, 19, 'alice', 1, 0, 0, '2026-12-29 08:42:49.864+00', false, NULL, '\x68656c6c6f', DEFAULT);
INSERT INTO imroute.change VALUES (1798533769525003, '/alice/carol', 1, 1, 'alice', 1, -6015148534406521898, 1, '2026-12-29 08:42:49.842+00', false, NULL, '\x68656c6c6f', DEFAULT);
INSERT INTO imroute.change VALUES (1798533769525005, '/alice/carol', 1, 20, 'alice', 1, 0, 1, '2026-12-29 08:42:49.883+00', false, NULL, '\x77617665', DEFAULT);
INSERT INTO imroute.change VALUES (1798533769525007, '/alice/carol', 2, 23, 'alice', 2, -2228415045221321386, 6561865735871312, '2026-12-29 08:42:49.913+00', false, NULL, '\x49742069732034322e', DEFAULT);
INSERT INTO imroute.change VALUES (1798533769525006, '/alice/carol', 2, 1, 'alice///streamed', 2, -2228415045221321386, 6561865735871312, '2026-12-29 08:42:49.896+00', false, NULL, '\x49742069732034322e', DEFAULT);
INSERT INTO imroute.change VALUES (1798533769525008, ':board', 0, 25, 'api', 0, 0, 0, '2026-12-29 08:42:49.933+00', false, NULL, '\xa201717b227469746c65223a22426f617264227d02f5', DEFAULT);


--
-- Data for Name: conversation; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.conversation VALUES ('/alice/bob', 1, 1798533769525001);
INSERT INTO imroute.conversation VALUES ('/alice/carol', 2, 1798533769525007);


--
-- Data for Name: deletion; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: ledger; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.ledger VALUES ('\x65000663c1c67521b866db4b3b391b4f4e10bd7d589c2e642658', '\xa101a20167706c616e742f230301');
INSERT INTO imroute.ledger VALUES ('\x65000663c1c67548c86659e3ecbfd22eaafd87d3004577cdefb2', '\xa101a30167616c61726d2f2b03020607');
INSERT INTO imroute.ledger VALUES ('\x66000663c1c6758361', '\xa30176504c687a6878545378685668374f694b355751637951021b50678417233e1a5e0304');
INSERT INTO imroute.ledger VALUES ('\x6d000663c1c6758360', '\x0100000d706c616e742f312f76616c7665156175746f2d7a746a706f6134767632343735736435006f70656e');
INSERT INTO imroute.ledger VALUES ('\x71000663c1c67521b80000000000000001', '\x81a3011b000663c1c675836002182c0301');
INSERT INTO imroute.ledger VALUES ('\x65000663c1c67521b8', '\xa902656d65746572031b50678417233e1a5e040106f5081affffffff091b000001a2c0f769c80b020e19011d0f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x66000663c1c6759eb9', '\xa301767653745a49425068784c477432797635366954516551021b50678417233e1a5e0305');
INSERT INTO imroute.ledger VALUES ('\x6d000663c1c6759eb8', '\x0100000b706c616e742f322f726177156175746f2d736b326278736364363364686b6675760000fffe');
INSERT INTO imroute.ledger VALUES ('\x71000663c1c67521b80000000000000002', '\x81a3011b000663c1c6759eb80218290301');
INSERT INTO imroute.ledger VALUES ('\x65000663c1c67548c8', '\xa9026570616e656c031b50678417233e1a5e040206f5081affffffff091b000001a2c0f769d10b010e18a70f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x66000663c1c675b629', '\xa30176313269597652424b56474d6d2b6d7757424144545077021b50678417233e1a5e0306');
INSERT INTO imroute.ledger VALUES ('\x6d000663c1c675b628', '\x0200000a616c61726d2f66697265156175746f2d356b373372356d3379366c6f7a6666361803000a746578742f706c61696e260005666c6f6f7200013268616c6c2062');
INSERT INTO imroute.ledger VALUES ('\x71000663c1c67548c80000000000000001', '\x81a4011b000663c1c675b6280218430302058107');
INSERT INTO imroute.ledger VALUES ('\x65000663c1c6756420', '\xa90266776f726b6572031b50678417233e1a5e040306f5081affffffff091b000001a2c0f769d80b010e188e0f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x65000663c1c6756420667e740e0635843823c707bd5070204dfe', '\xa301a301666a6f62732f230264637265770301021b000663c1c675d1810301');
INSERT INTO imroute.ledger VALUES ('\x66000663c1c675d182', '\xa3017653583845352b6150655552794f316277557551452f77021b50678417233e1a5e0307');
INSERT INTO imroute.ledger VALUES ('\x6d000663c1c675d180', '\x0100000a6a6f62732f7072696e74156175746f2d7a6b3573703234366570357663746672006a6f622031');
INSERT INTO imroute.ledger VALUES ('\x71000663c1c67564200000000000000001', '\x81a4011b000663c1c675d18002182a0301096e78233a6a6f62732f232a63726577');
INSERT INTO imroute.ledger VALUES ('\x66000663c1c675e8f1', '\xa301762f7a61355a75736a7247747a77594d5a6b3254654341021b50678417233e1a5e0308');
INSERT INTO imroute.ledger VALUES ('\x6d000663c1c675e8f0', '\x0500000b686f6d652f6bc3bc636865156175746f2d6e706e746864677233653269747771620c260004756e69740003c2b04332312e35');
INSERT INTO imroute.ledger VALUES ('\x7200686f6d652f6bc3bc636865', '\xa5016b686f6d652f6bc3bc636865021b000663c1c675e8f0031836040106756175746f2d6e706e74686467723365326974777162');
INSERT INTO imroute.ledger VALUES ('\x66000663c1c6760061', '\xa30176427557622f30724c4478627168546d5942744e755a77021b50678417233e1a5e0309');
INSERT INTO imroute.ledger VALUES ('\x62994d278a38ae2f27', '\xa2010a031b000001a2c0f76a05');
INSERT INTO imroute.ledger VALUES ('\x66000663c1c6762389', '\xa301767a6541593937725854687855374b4b762f426c516c77021b50678417233e1a5e030a');
INSERT INTO imroute.ledger VALUES ('\x61', '\xa3011b000663c1c6795faa02010305');
INSERT INTO imroute.ledger VALUES ('\x65000663c1c6795fa8', '\xa5026470756d70031b50678417233e1a5e040d05a2011bb68cf3d9e03ed45702010f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x65000663c1c6795fa877', '\xa101581c0500000b7374617475732f70756d700470756d70006f66666c696e65');
INSERT INTO imroute.ledger VALUES ('\x66000663c1c6795fa9', '\xa301762b45325070616b4c30724a514f61684d314766623577021b50678417233e1a5e030d');


--
-- Data for Name: life; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.life VALUES (1798533769525000, 0, 5793744680545819230, '00000001', '727');


--
-- Data for Name: member; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.member VALUES ('/alice', '/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/bob', '/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/alice', ':board', 0, 0, 0, 1798533769525002);
INSERT INTO imroute.member VALUES ('/alice', '/alice/carol', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/carol', '/alice/carol', 0, 0, 0, 0);


--
-- Data for Name: note; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000174', NULL, 0, 1798533769525004, 1);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000173', '\xa6011b000663c1c672f70d021b000663c1c672f70c03502cf24dba5fb0a30e26e83b2ac5b9e29e041b000001a2c0f76a880581a201647761766502010b01', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d0000000000000001727761766500616c696365', NULL, 100, 1798533769525005, 1);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000273', '\xa5011b000663c1c672f70f021b000663c1c672f70f0350b073140c6b1ea3a449177f271d76795a08090a1b000663c1c672f70f', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000265', NULL, 0, 1798533769525007, 2);
INSERT INTO imroute.note VALUES (':board', '\x52', '\xa102f5', 100, 1798533769525008, 0);
INSERT INTO imroute.note VALUES (':board', '\x5264', '\x7b227469746c65223a22426f617264227d', 17, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5200626f617264', NULL, 0, 0, 0);


--
-- Data for Name: progress; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.progress VALUES (5, 2, 1798533769525008, 0, 0, '{"Seq": 0, "From": 1798533769525000, "After": 0, "Changes": 0, "Recoveries": 0}');


--
-- Data for Name: rule; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: sender; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.sender VALUES (7775110534367311118, 1, '2026-12-29 08:42:49.75+00');
INSERT INTO imroute.sender VALUES (-6015148534406521898, 1, '2026-12-29 08:42:49.842+00');
INSERT INTO imroute.sender VALUES (-2228415045221321386, 6561865735871312, '2026-12-29 08:42:49.896+00');


--
-- Data for Name: span; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: usage; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.usage VALUES ('', 2040, 8, 0);


--
-- Name: change change_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.change
    ADD CONSTRAINT change_pkey PRIMARY KEY (at);


--
-- Name: conversation conversation_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.conversation
    ADD CONSTRAINT conversation_pkey PRIMARY KEY (name);


--
-- Name: deletion deletion_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.deletion
    ADD CONSTRAINT deletion_pkey PRIMARY KEY (conversation);


--
-- Name: ledger ledger_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.ledger
    ADD CONSTRAINT ledger_pkey PRIMARY KEY (key);


--
-- Name: life life_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.life
    ADD CONSTRAINT life_pkey PRIMARY KEY (began);


--
-- Name: member member_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.member
    ADD CONSTRAINT member_pkey PRIMARY KEY (who, conversation);


--
-- Name: note note_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.note
    ADD CONSTRAINT note_pkey PRIMARY KEY (conversation, key);


--
-- Name: progress progress_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.progress
    ADD CONSTRAINT progress_pkey PRIMARY KEY (version);


--
-- Name: rule rule_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.rule
    ADD CONSTRAINT rule_pkey PRIMARY KEY (scope);


--
-- Name: sender sender_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.sender
    ADD CONSTRAINT sender_pkey PRIMARY KEY (sender);


--
-- Name: span span_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.span
    ADD CONSTRAINT span_pkey PRIMARY KEY (who, conversation, joined);


--
-- Name: usage usage_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.usage
    ADD CONSTRAINT usage_pkey PRIMARY KEY (tenant);


--
-- Name: change_author; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_author ON imroute.change USING btree (split_part(author, '/'::text, 1), conversation) WHERE ((kind = 1) AND (conversation ~ '^[^/]*:'::text));


--
-- Name: change_left; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_left ON imroute.change USING btree (split_part(author, '/'::text, 1), at) WHERE (kind = 5);


--
-- Name: change_place; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_place ON imroute.change USING btree (conversation, place, at) INCLUDE (kind, author, size, gone);


--
-- Name: change_sender; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_sender ON imroute.change USING btree (sender, id) WHERE (kind = 1);


--
-- Name: member_conversation; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX member_conversation ON imroute.member USING btree (conversation);


--
-- Name: span_open; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX span_open ON imroute.span USING btree (conversation, until) WHERE ((cleared = 0) AND (until > joined));


--
-- Name: change usage_delete; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_delete AFTER DELETE ON imroute.change REFERENCING OLD TABLE AS old_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- Name: change usage_insert; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_insert AFTER INSERT ON imroute.change REFERENCING NEW TABLE AS new_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- Name: change usage_update; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_update AFTER UPDATE ON imroute.change REFERENCING OLD TABLE AS old_rows NEW TABLE AS new_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- PostgreSQL database dump complete
--


