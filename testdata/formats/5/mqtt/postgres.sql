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
-- Name: indexed; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.indexed (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    complete boolean NOT NULL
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
-- Name: list; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.list (
    who text NOT NULL COLLATE pg_catalog."C",
    unread bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: list_entry; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.list_entry (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    at bigint NOT NULL,
    unread integer NOT NULL,
    muted boolean NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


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

INSERT INTO imroute.change VALUES (1798628764901001, '/alice/bob', 1, 1, 'alice', 1, -6775862988405125525, 1, '2026-12-30 11:06:05.137+00', false, NULL, '\x68656c6c6f20626f62', DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901002, ':board', 0, 4, 'alice', 0, 0, 0, '2026-12-30 11:06:05.186+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901004, '/alice/carol', 1, 19, 'alice', 1, 0, 0, '2026-12-30 11:06:05.351+00', false, NULL, '\x68656c6c6f', DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901003, '/alice/carol', 1, 1, 'alice', 1, 2064584063526813912, 1, '2026-12-30 11:06:05.328+00', false, NULL, '\x68656c6c6f', DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901005, '/alice/carol', 1, 20, 'alice', 1, 0, 1, '2026-12-30 11:06:05.372+00', false, NULL, '\x77617665', DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901007, '/alice/carol', 2, 23, 'alice', 2, -1500672187845759291, 6565571558003038, '2026-12-30 11:06:05.417+00', false, NULL, '\x49742069732034322e', DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901006, '/alice/carol', 2, 1, 'alice///streamed', 2, -1500672187845759291, 6565571558003038, '2026-12-30 11:06:05.396+00', false, NULL, '\x49742069732034322e', DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901008, ':board', 0, 25, 'api', 0, 0, 0, '2026-12-30 11:06:05.452+00', false, NULL, '\xa201717b227469746c65223a22426f617264227d02f5', DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901010, '/bot/dave', 1, 19, 'bot', 1, 0, 0, '2026-12-30 11:06:05.507+00', false, NULL, '\x646f6e65', DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901009, '/bot/dave', 1, 1, 'bot', 1, 6889362776218717952, 6527955608443434, '2026-12-30 11:06:05.48+00', false, NULL, '\x646f6e65', DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901013, '/bot/dave', 2, 40, 'bot', 2, 0, 0, '2026-12-30 11:06:05.591+00', false, NULL, '\x7b22736f7572636573223a5b22666171225d7d', DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901014, '/bot/dave', 2, 43, 'bot', 2, -2794788657994430719, 1, '2026-12-30 11:06:05.616+00', false, NULL, '\x536f20666172', DEFAULT);
INSERT INTO imroute.change VALUES (1798628764901011, '/bot/dave', 2, 1, 'bot///streamed', 2, -2794788657994430719, 1, '2026-12-30 11:06:05.535+00', false, NULL, '\x536f20666172', DEFAULT);


--
-- Data for Name: conversation; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.conversation VALUES ('/alice/bob', 1, 1798628764901001);
INSERT INTO imroute.conversation VALUES ('/alice/carol', 2, 1798628764901007);
INSERT INTO imroute.conversation VALUES ('/bot/dave', 2, 1798628764901014);


--
-- Data for Name: deletion; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: indexed; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.indexed VALUES ('', '', true);


--
-- Data for Name: ledger; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.ledger VALUES ('\x65000663d7e49e356066db4b3b391b4f4e10bd7d589c2e642658', '\xa101a20167706c616e742f230301');
INSERT INTO imroute.ledger VALUES ('\x65000663d7e49e7f986659e3ecbfd22eaafd87d3004577cdefb2', '\xa101a30167616c61726d2f2b03020607');
INSERT INTO imroute.ledger VALUES ('\x66000663d7e49f3349', '\xa30176555673664f37615a455269486c376351683144516941021b215d7fbfb082adf60304');
INSERT INTO imroute.ledger VALUES ('\x6d000663d7e49f3348', '\x0100000d706c616e742f312f76616c7665156175746f2d6b32627562366f35696b3677357a717a006f70656e');
INSERT INTO imroute.ledger VALUES ('\x71000663d7e49e35600000000000000001', '\x81a3011b000663d7e49f334802182c0301');
INSERT INTO imroute.ledger VALUES ('\x65000663d7e49e3560', '\xa902656d65746572031b215d7fbfb082adf6040106f5081affffffff091b000001a2c6a0ed270b020e19011d0f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x66000663d7e49f6611', '\xa3017656536f504533544764504b656343566c5738416b2b41021b215d7fbfb082adf60305');
INSERT INTO imroute.ledger VALUES ('\x6d000663d7e49f6610', '\x0100000b706c616e742f322f726177156175746f2d7777716568376f6f6a363763357a71360000fffe');
INSERT INTO imroute.ledger VALUES ('\x71000663d7e49e35600000000000000002', '\x81a3011b000663d7e49f66100218290301');
INSERT INTO imroute.ledger VALUES ('\x65000663d7e49e7f98', '\xa9026570616e656c031b215d7fbfb082adf6040206f5081affffffff091b000001a2c6a0ed380b010e18a70f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x66000663d7e49f9cc1', '\xa3017646336d50372f5641746c486e454d502b5664666f5241021b215d7fbfb082adf60306');
INSERT INTO imroute.ledger VALUES ('\x6d000663d7e49f9cc0', '\x0200000a616c61726d2f66697265156175746f2d6d6a6f72753479326b786f786136766f1803000a746578742f706c61696e260005666c6f6f7200013268616c6c2062');
INSERT INTO imroute.ledger VALUES ('\x71000663d7e49e7f980000000000000001', '\x81a4011b000663d7e49f9cc00218430302058107');
INSERT INTO imroute.ledger VALUES ('\x65000663d7e49ec200', '\xa90266776f726b6572031b215d7fbfb082adf6040306f5081affffffff091b000001a2c6a0ed520b010e188e0f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x65000663d7e49ec200667e740e0635843823c707bd5070204dfe', '\xa301a301666a6f62732f230264637265770301021b000663d7e49fcf890301');
INSERT INTO imroute.ledger VALUES ('\x66000663d7e49fcf8a', '\xa301764948727651644b5874642b624a3856584f5546495241021b215d7fbfb082adf60307');
INSERT INTO imroute.ledger VALUES ('\x6d000663d7e49fcf88', '\x0100000a6a6f62732f7072696e74156175746f2d6d696f6369686d33676a75786a6d6479006a6f622031');
INSERT INTO imroute.ledger VALUES ('\x71000663d7e49ec2000000000000000001', '\x81a4011b000663d7e49fcf8802182a0301096e78233a6a6f62732f232a63726577');
INSERT INTO imroute.ledger VALUES ('\x66000663d7e49ffe69', '\xa3017635316a7a4d54377131306f4866484c66467a577a4f77021b215d7fbfb082adf60308');
INSERT INTO imroute.ledger VALUES ('\x6d000663d7e49ffe68', '\x0500000b686f6d652f6bc3bc636865156175746f2d7a63696e6d73683663706d35636734780c260004756e69740003c2b04332312e35');
INSERT INTO imroute.ledger VALUES ('\x7200686f6d652f6bc3bc636865', '\xa5016b686f6d652f6bc3bc636865021b000663d7e49ffe68031836040106756175746f2d7a63696e6d73683663706d3563673478');
INSERT INTO imroute.ledger VALUES ('\x66000663d7e4a03131', '\xa301766b6f4d614d78644f344c444466486c31446b4a4b4367021b215d7fbfb082adf60309');
INSERT INTO imroute.ledger VALUES ('\x62fe30c37cf02f49ad', '\xa2010a031b000001a2c6a0edab');
INSERT INTO imroute.ledger VALUES ('\x66000663d7e4a063f9', '\xa30176584a6b734a3979724c7451384259574a613850493667021b215d7fbfb082adf6030a');
INSERT INTO imroute.ledger VALUES ('\x61', '\xa3011b000663d7e4a8eb9202010305');
INSERT INTO imroute.ledger VALUES ('\x65000663d7e4a8eb90', '\xa5026470756d70031b215d7fbfb082adf6040d05a2011bb5359d6c2ba797b202010f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x65000663d7e4a8eb9077', '\xa101581c0500000b7374617475732f70756d700470756d70006f66666c696e65');
INSERT INTO imroute.ledger VALUES ('\x66000663d7e4a8eb91', '\xa301762b45325070616b4c30724a514f61684d314766623577021b215d7fbfb082adf6030d');


--
-- Data for Name: life; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.life VALUES (1798628764901000, 0, 2404218237362548214, '00000001', '728');


--
-- Data for Name: list; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: list_entry; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: member; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.member VALUES ('/alice', '/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/bob', '/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/alice', ':board', 0, 0, 0, 1798628764901002);
INSERT INTO imroute.member VALUES ('/alice', '/alice/carol', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/carol', '/alice/carol', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/bot', '/bot/dave', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/dave', '/bot/dave', 0, 0, 0, 0);


--
-- Data for Name: note; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.note VALUES ('', '\x78bbe605c7d501a04e39', '\x5fd4a0eb2d3ac79818f6035516cb8780', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x7863004e', '\xc3b98ccd6491aaa218f6035516cb8780', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000174', NULL, 0, 1798628764901004, 1);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000173', '\xa6011b000663d7e49d5e8d021b000663d7e49d5e8c03502cf24dba5fb0a30e26e83b2ac5b9e29e041b000001a2c6a0eea70581a201647761766502010b01', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000178a04e', '\x1286a5a8a80d1e090000000000000001b75b3b00eb8230290000000000000002', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d0000000000000001727761766500616c696365', NULL, 100, 1798628764901005, 1);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000273', '\xa6011b000663d7e49d5e8f021b000663d7e49d5e8f0350b073140c6b1ea3a449177f271d76795a08090a1b000663d7e49d5e8f0c1bbf05d02b4c706f57', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000265', NULL, 0, 1798628764901007, 2);
INSERT INTO imroute.note VALUES ('', '\x788b627f41d3a14e2e39', '\x998efcf70fb04ff418f603552759a60c86c29224962416d318f603552759a60c', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x7863022e', '\xf33df64b623144c218f603552759a60c', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5200626f617264', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES (':board', '\x5264', '\x7b227469746c65223a22426f617264227d', 17, 0, 0);
INSERT INTO imroute.note VALUES (':board', '\x52', '\xa102f5', 100, 1798628764901008, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000164', '\x7b226a6f62223a31377d', 10, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000174', NULL, 0, 1798628764901010, 1);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d00000000000000017847ad', '\x4ed0af60cc20ea2c0000000000000002', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000173', '\xa5011b000663d7e49d5e92021b000663d7e49d5e920350a4c3ed04a95a3da14a9d235c83d868be041b000001a2c6a0ef4312f5', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000276', NULL, 0, 1798628764901013, 2);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d00000000000000027847ad', '\x059f5e4e369a161e0000000000000004', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000264', '\x7b22736f7572636573223a5b22666171225d7d', 19, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000273', '\xaa011b000663d7e49d5e96021b000663d7e49d5e9603509f3ed608e14bfb0beec89019764ed22c08060a1b000663d7e49d5e960c1ba7937b64b8caa58f0df510646461766511f512f5', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000265', NULL, 0, 1798628764901014, 2);
INSERT INTO imroute.note VALUES ('/search', '\x63', '\x00066387aaf7cbd7', 100, 0, 0);


--
-- Data for Name: progress; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.progress VALUES (6, 2, 1798628764901014, 0, 0, '{"Seq": 0, "From": 1798628764901000, "After": 0, "Changes": 0, "Recoveries": 0}');


--
-- Data for Name: rule; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: sender; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.sender VALUES (-6775862988405125525, 1, '2026-12-30 11:06:05.137+00');
INSERT INTO imroute.sender VALUES (2064584063526813912, 1, '2026-12-30 11:06:05.328+00');
INSERT INTO imroute.sender VALUES (-1500672187845759291, 6565571558003038, '2026-12-30 11:06:05.396+00');
INSERT INTO imroute.sender VALUES (6889362776218717952, 6527955608443434, '2026-12-30 11:06:05.48+00');
INSERT INTO imroute.sender VALUES (-2794788657994430719, 1, '2026-12-30 11:06:05.535+00');


--
-- Data for Name: span; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: usage; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.usage VALUES ('', 2379, 10, 0);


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
-- Name: list_entry list_entry_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.list_entry
    ADD CONSTRAINT list_entry_pkey PRIMARY KEY (conversation, who);


--
-- Name: list list_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.list
    ADD CONSTRAINT list_pkey PRIMARY KEY (who);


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
-- Name: change_unread; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_unread ON imroute.change USING btree (conversation, place) INCLUDE (author) WHERE ((kind = 1) AND (NOT gone) AND (split_part(author, '/'::text, 3) = ''::text) AND (split_part(author, '/'::text, 4) <> 'imported'::text));


--
-- Name: list_rank; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX list_rank ON imroute.list_entry USING btree (who, at) WHERE (at > 0);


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


